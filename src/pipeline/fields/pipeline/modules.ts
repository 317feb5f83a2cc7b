/** Finds the modules of a pipeline. The fields in `../module` read each of them. */
import { NAME_LENGTH_MAX, PIPELINE_MODULES_MAX } from '../../limits.ts';
import { entryOf, type InputEntry, type InputMap, type InputNode } from '../../text/input.ts';
import { describe, type Fields } from '../../text/map-reader.ts';
import { quote, type Problems, type Span } from '../../text/problems.ts';
import type { ValueType } from '../value-types.ts';
import * as types from '../value-types.ts';
import { definePipelineField } from './field.ts';

/**
 * The type of one module. It is a `$ref` to the JSON Schema definition that `pipelineSchema`
 * generates.
 */
const moduleType: ValueType = { names: ['map'], schema: { $ref: '#/definitions/module' } };

const modulesType = types.anyOf(
  types.mapOf(types.nonEmptyText(NAME_LENGTH_MAX), moduleType, { minProperties: 1 }),
  types.list(moduleType, { minItems: 1 }),
);

export const modulesField = definePipelineField({
  keys: {
    modules: {
      type: modulesType,
      description:
        'The modules of the pipeline, as a map by name or as a list in which each has a `name`. A pipeline has either `modules` or `jobs`.',
      reference: 'src/pipeline/fields/pipeline/modules.md',
    },
    jobs: { type: modulesType, description: 'An alias of `modules`.' },
  },
});

/**
 * Returns the raw YAML node of each module. This lets the loader find the files that modules refer
 * to before validation.
 */
export function modulesIn(root: InputMap): readonly InputNode[] {
  const modules = entryOf(root, 'modules') ?? entryOf(root, 'jobs');
  if (modules?.kind === 'map') return modules.entries.map(({ value }) => value);
  return modules?.kind === 'list' ? modules.items : [];
}

/** Returns the name and the unchecked value of each module. */
export function moduleEntries(
  fields: Fields,
  root: InputMap,
  problems: Problems,
): readonly InputEntry[] {
  const key =
    fields.get('modules') === undefined && fields.get('jobs') !== undefined ? 'jobs' : 'modules';
  if (key === 'modules' && fields.get('jobs') !== undefined)
    problems.add(
      fields.keySpan('jobs'),
      '`modules` and `jobs` are aliases and cannot be used together',
      {
        hint: 'remove one of them',
      },
    );
  const node = fields.get(key);
  if (node === undefined) {
    problems.add(
      { start: root.span.start, end: root.span.start + 1 },
      'the pipeline has no `modules`',
      { allowed: 'modules: { NAME: { run: COMMAND } }' },
    );
    return [];
  }
  const entries =
    node.kind === 'map'
      ? node.entries
      : node.kind === 'list'
        ? namedItems(node.items, problems)
        : undefined;
  if (entries === undefined || entries.length === 0) {
    const empty = entries !== undefined || (node.kind === 'scalar' && node.value === null);
    if (empty)
      problems.add(fields.keySpan(key), `\`${key}\` is empty`, { allowed: 'at least one module' });
    else
      fields.wrong(node, key, 'must be a map of modules or a list of them', {
        allowed: 'a map by name, or a list of maps with `name`',
      });
    return [];
  }
  if (entries.length > PIPELINE_MODULES_MAX) {
    problems.add(fields.keySpan(key), `the pipeline has too many modules (${entries.length})`, {
      allowed: `at most ${PIPELINE_MODULES_MAX}`,
    });
    return [];
  }
  return entries;
}

/** Reads the list form, in which each module has a `name`. */
function namedItems(items: readonly InputNode[], problems: Problems): InputEntry[] {
  const places = new Map<string, Span>();
  const entries: InputEntry[] = [];
  items.forEach((item, index) => {
    const nameEntry =
      item.kind === 'map' ? item.entries.find(({ key }) => key === 'name') : undefined;
    const name = nameEntry?.value.kind === 'scalar' ? nameEntry.value.value : undefined;
    if (nameEntry === undefined || typeof name !== 'string') {
      problems.add(
        nameEntry?.value.span ?? item.span,
        `module ${index + 1} in the list has no name`,
        { found: describe(nameEntry?.value ?? item), allowed: 'a map with `name`' },
      );
      return;
    }
    const first = places.get(name);
    if (first !== undefined) {
      const { line, column } = problems.position(first.start);
      const where = line === 0 ? '' : `, first defined at ${line}:${column}`;
      problems.add(nameEntry.value.span, `duplicate module ${quote(name)}${where}`);
      return;
    }
    places.set(name, nameEntry.value.span);
    entries.push({ key: name, keySpan: nameEntry.value.span, value: item });
  });
  return entries;
}
