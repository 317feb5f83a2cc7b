/**
 * Describes the values that are empty by design: the outputs that a step or a dependency that did not
 * succeed has not set, and the fields that an item of a computed list lacks.
 */
import { insertedPaths } from '../expressions/unset-outputs.ts';
import {
  hasExpression,
  parseStepExpression,
  parseTemplate,
  WHOLE_ITEM,
  type Reference,
} from '../expressions/syntax.ts';
import type { Json, ModuleSpec } from '../../core/cell/spec/types.ts';

interface Reader {
  readonly spec: Pick<ModuleSpec, 'foreach' | 'rows'>;
  readonly item?: { readonly value: Json } | undefined;
}

interface Need {
  readonly outputs: Readonly<Record<string, unknown>>;
  readonly result?: string;
  readonly outcome?: string;
}

type Context = 'needs' | 'steps' | 'item';

const REMARKS_MAX = 3;
const NAMES_SHOWN_MAX = 5;

/**
 * Returns a remark about the outputs that were read but not set, or '' if all are set or have a
 * fallback.
 * @param env The module's environment variables, including those for the expressions in its
 * command.
 * @param execution If it is for an item, the remark also covers the fields that the item lacks.
 */
export function describeUnsetOutputs(
  env: Readonly<Record<string, string>>,
  needs: Readonly<Record<string, Need>>,
  execution?: Reader,
): string {
  const templates = Object.values(env);
  return [
    describeUnset('needs', templates, needs),
    execution && describeMissingFields(templates, execution),
  ]
    .filter(Boolean)
    .join('; ');
}

function describeMissingFields(templates: readonly string[], { spec, item }: Reader): string {
  const source = spec.foreach?.source;
  // A table's columns are checked when it is read, and `include` makes a matrix's keys optional.
  if (item === undefined || source?.type !== 'value' || source.matrix || spec.rows) return '';
  const { value } = item;
  const fields = typeof value === 'object' && value !== null ? Object.keys(value) : [];
  const known = [...fields, 'index', 'value', WHOLE_ITEM];
  const remarks = new Set<string>();
  for (const [name] of pathsIn('item', templates))
    if (name !== undefined && !includesName(known, name))
      remarks.add(`item.${name} was empty: the item has ${onlyText(fields, 'fields')}`);
  return [...remarks].slice(0, REMARKS_MAX).join('; ');
}

/** Like `describeUnsetOutputs`, for the outputs of earlier steps. */
export function describeUnsetStepOutputs(
  templates: readonly string[],
  steps: Readonly<Record<string, Need>>,
): string {
  return describeUnset('steps', templates, steps);
}

function describeUnset(
  context: Context,
  templates: readonly string[],
  producers: Readonly<Record<string, Need>>,
): string {
  const remarks = new Set<string>();
  for (const [id, section, name] of pathsIn(context, templates)) {
    if (id === undefined || section !== 'outputs' || name === undefined) continue;
    const producer = Object.hasOwn(producers, id) ? producers[id]! : undefined;
    if (producer === undefined || producer.result === 'skipped') continue;
    // Inserting such an output is an error (`expressions/unset-outputs.ts`).
    if (context === 'needs' && producer.outcome === 'success') continue;
    if (!includesName(Object.keys(producer.outputs), name))
      remarks.add(`${context}.${id}.outputs.${name} was empty: ${id} ${reasonOf(producer)}`);
  }
  return [...remarks].slice(0, REMARKS_MAX).join('; ');
}

function reasonOf({ outputs, result }: Need): string {
  if (result === 'cancelled') return 'was cancelled';
  return `set ${onlyText(Object.keys(outputs), 'outputs')}`;
}

function onlyText(names: readonly string[], noun: string): string {
  if (names.length === 0) return `no ${noun}`;
  return `only ${names.slice(0, NAMES_SHOWN_MAX).join(', ')}${names.length > NAMES_SHOWN_MAX ? ' …' : ''}`;
}

function includesName(names: readonly string[], name: string): boolean {
  return names.some((each) => each.toLowerCase() === name.toLowerCase());
}

function* pathsIn(context: Context, templates: readonly string[]): Generator<Reference['path']> {
  for (const template of templates) {
    if (!template.includes(context) || !hasExpression(template)) continue;
    for (const part of parseTemplate(template))
      if (part.kind === 'expression') yield* insertedPaths(context, parseStepExpression(part.text));
  }
}
