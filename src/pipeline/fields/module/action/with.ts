/** Reads a module that includes a reusable pipeline: `uses: ./other.yaml` and `with`. */
import { isSkeinError } from '../../../../errors.ts';
import { namesOf } from '../../../expressions/renaming.ts';
import { hasExpression, isSingleReference } from '../../../expressions/syntax.ts';
import { isFileType } from '../../../params/given-files.ts';
import { resolveParams } from '../../../params/resolve.ts';
import type { ParamSpec } from '../../../params/spec.ts';
import type { InputEntry } from '../../../text/input.ts';
import { describe, type Fields } from '../../../text/map-reader.ts';
import { didYouMean, quote, type Problems, type Span } from '../../../text/problems.ts';
import { suggest } from '../../../text/suggest.ts';
import { checkTemplate, type Scope, type WrittenValues } from '../../references.ts';
import * as types from '../../value-types.ts';
import {
  defineField,
  dependencyKeys,
  itemKeys,
  type ReusablePipeline,
  type EnclosingPipeline,
} from '../field.ts';
import { filesField, type FilesDraft } from '../files.ts';
import { isReusablePath } from './action.ts';
import { actionHint } from '../../unsupported-keys.ts';

export interface ReusableDraft {
  readonly file: string;
  readonly pipeline: ReusablePipeline;
  /** The values under `with`, by parameter name. */
  readonly given: WrittenValues;
}

export interface Included {
  /** Set if the module is replaced by the modules of a reusable pipeline. */
  readonly part: ReusableDraft | undefined;
  readonly files: FilesDraft;
}

export const withField = defineField({
  keys: {
    with: {
      type: types.anything,
      description:
        'The parameters of the reusable pipeline that `uses` names, as a map of scalars. With `worker`, any JSON value, which the worker receives.',
      reference: [
        '[Reusable pipelines](docs/reference/reusable-pipelines.md) and [`worker`](docs/reference/pipeline/commands.md#worker) have examples.',
      ],
      expressions: true,
    },
  },
  dependsOn: [filesField],
  draft(fields, problems, { pipeline, files }): Included {
    const part = checkPart(fields, pipeline.parts, problems);
    return {
      part,
      files: part === undefined ? files : { inputs: [], outputs: filesOfPart(part.pipeline) },
    };
  },
  check({ part }, { scope, text, problems }) {
    if (part !== undefined) checkGiven(part, scope, text, problems);
  },
});

/**
 * The keys allowed on a module that includes a reusable pipeline. All other keys must be set on the
 * modules inside that pipeline.
 */
const keys: readonly string[] = [
  'name',
  'uses',
  'with',
  ...dependencyKeys,
  ...itemKeys,
  'description',
  'todo',
];

/**
 * Validates a module that includes a reusable pipeline, and reads its `with` values. Returns
 * undefined for any other module, or if the reusable pipeline could not be loaded.
 */
function checkPart(
  fields: Fields,
  parts: EnclosingPipeline['parts'],
  problems: Problems,
): ReusableDraft | undefined {
  const node = fields.get('uses');
  const file = node?.kind === 'scalar' ? node.value : undefined;
  if (typeof file !== 'string' || !isReusablePath(file)) {
    // The error for an action covers its `with`.
    const isAction = actionHint(file) !== undefined;
    if (fields.get('with') !== undefined && fields.get('worker') === undefined && !isAction)
      problems.add(
        fields.keySpan('with'),
        `${fields.label('with')} can only be used with a reusable pipeline (\`uses: ./other.yaml\`) or \`worker\``,
        { hint: 'use `env` to pass values to a command or function' },
      );
    return undefined;
  }
  const pipeline = parts.get(file);
  if (pipeline === undefined) return undefined;
  for (const key of fields.keys) {
    if (keys.includes(key)) continue;
    problems.add(
      fields.keySpan(key),
      `${fields.label(key)} cannot be set on a module that includes the reusable pipeline ${quote(file)}`,
      { allowed: keys.join(', '), hint: 'set it on the modules of the included pipeline' },
    );
  }
  const map = fields.map('with');
  const given = new Map(
    (map?.entries ?? []).flatMap((entry) => readGiven(entry, fields, pipeline, problems)),
  );
  for (const [name, { required, computed }] of Object.entries(pipeline.params)) {
    if (
      !required ||
      computed !== undefined ||
      map?.entries.some(({ key }) => key === name) === true
    )
      continue;
    problems.add(
      map === undefined ? node!.span : fields.keySpan('with'),
      `${fields.label('with')}: parameter ${quote(name)} of ${quote(file)} is missing`,
    );
  }
  return { file, pipeline, given };
}

/**
 * Returns those `outputs` of a reusable pipeline that are artifacts, that is, direct references to
 * an artifact of one of its modules.
 */
function filesOfPart({
  outputs,
  modules,
}: ReusablePipeline): ReusablePipeline['modules'][number]['files']['outputs'] {
  const files = new Map(modules.map((module) => [module.name, module.files.outputs]));
  return Object.entries(outputs).flatMap(([name, value]) => {
    const [reference] = isSingleReference(value) ? namesOf(value) : [];
    const [module = '', section, output] = reference?.path ?? [];
    const found =
      section === 'outputs'
        ? files.get(module)?.find((declared) => declared.name === output)
        : undefined;
    return found === undefined ? [] : [{ ...found, name }];
  });
}

function readGiven(
  { key, keySpan, value }: InputEntry,
  fields: Fields,
  { params }: ReusablePipeline,
  problems: Problems,
): [string, { value: string; span: Span }][] {
  const label = fields.label('with');
  const names = Object.keys(params);
  const spec = Object.hasOwn(params, key) ? params[key] : undefined;
  if (spec === undefined) {
    problems.add(keySpan, `${label}: unknown parameter ${quote(key)}`, {
      hint:
        didYouMean(suggest(key, names)) ??
        (names.length === 0
          ? 'that pipeline has no parameters'
          : `available parameters: ${names.join(', ')}`),
    });
    return [];
  }
  if (value.kind !== 'scalar' || value.value === null) {
    problems.add(value.span, `${label}: the value of ${quote(key)} must be a string or a number`, {
      found: describe(value),
      hint: 'pass a list as a JSON string and read it with fromJSON in that pipeline',
    });
    return [];
  }
  const fault = withValueFault(key, spec, value.source);
  if (fault !== undefined) problems.add(value.span, `${label}: ${fault}`);
  return [[key, { value: value.source, span: value.span }]];
}

/**
 * Validates a `with` value against the parameter's declaration and returns the error message, if
 * any. Expressions and file parameters are not validated here.
 */
export function withValueFault(name: string, spec: ParamSpec, value: string): string | undefined {
  if (hasExpression(value) || isFileType(spec.type)) return undefined;
  try {
    resolveParams({ name: '', params: { [name]: spec } }, { [name]: value });
    return undefined;
  } catch (error) {
    if (isSkeinError(error)) return error.message;
    throw error;
  }
}

/** Checks the expressions under `with`. */
function checkGiven(part: ReusableDraft, scope: Scope, text: string, problems: Problems): void {
  for (const [name, { value, span }] of part.given) {
    const label = `${scope.label}: \`with\`: ${quote(name)}`;
    const isFiles = isFileType(part.pipeline.params[name]!.type) && isSingleReference(value);
    const passed: Partial<Scope> = isFiles
      ? {
          files: new Set(),
          params: new Map(Array.from(scope.params.keys(), (each) => [each, 'string'])),
        }
      : { allowsSecrets: true };
    checkTemplate(value, span, text, { ...scope, env: new Set(), ...passed, label }, problems);
  }
}
