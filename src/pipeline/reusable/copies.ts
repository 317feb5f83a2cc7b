/**
 * Makes one copy of a reusable pipeline for each item of a list, with module names such as `deploy
 * (eu)/push`. The list must be known when the run is submitted.
 */
import type { Json } from '../../core/cell/spec/types.ts';
import { legacyValueName, valueNames } from '../../core/cell/state/names/value-names.ts';
import { clip } from '../../core/cell/state/mutate.ts';
import { rawNumber, type SpelledValue } from '../../core/lib/spelled-numbers.ts';
import { isSkeinError } from '../../errors.ts';
import { evaluateEnv } from '../expressions/expressions.ts';
import {
  asTemplate,
  literal,
  namesOf,
  renamed,
  renamedTemplate,
  type Rename,
} from '../expressions/renaming.ts';
import { hasExpression } from '../expressions/syntax.ts';
import { withValueFault, type ReusableDraft } from '../fields/module/action/with.ts';
import type { PipelineForeach } from '../fields/module/items/foreach.ts';
import { combinations, sourceOfParams } from '../fields/module/items/lists.ts';
import { NAME_LENGTH_MAX, PIPELINE_MODULES_MAX } from '../limits.ts';
import type { Pipeline, PipelineModule } from '../model.ts';
import { isFileType } from '../params/given-files.ts';
import { readsAny, placeholdersFor } from '../params/placeholders.ts';
import { resolveParams } from '../params/resolve.ts';
import type { KnownParams } from '../params/spec.ts';
import { quote, type Problems, type Span } from '../text/problems.ts';
import { chargePipeline, PipelineTooLarge } from '../work-limit.ts';

export interface ReusableUse extends ReusableDraft {
  readonly pipeline: Pipeline;
  readonly span: Span;
}

export interface ReusableCopy extends ReusableUse {
  /** The name of the including module, which all copies share. */
  readonly of: string;
  /** The name of this copy, including its item, such as `deploy (eu)`. */
  readonly name: string;
  /** The name that a stored run may have for this copy, by which `--resume` finds it. */
  readonly legacyName: string;
  readonly condition: string | null;
}

const ITEM_NAME_MAX = 60;
/**
 * The shortest length to which an item's name is truncated. It leaves space for a suffix such as `
 * #2`, which distinguishes names that become equal.
 */
const ITEM_NAME_MIN = 12;

/**
 * Returns the parameters for expanding a pipeline before it is submitted: the defaults, and
 * placeholders for required parameters.
 */
export function previewParams(
  pipeline: Pick<Pipeline, 'name' | 'params' | 'generate'>,
): KnownParams {
  const standIns = placeholdersFor({ params: pipeline.params }, {});
  return { params: resolveParams(pipeline, standIns), standIns, fromOutputs: {}, isOnlySeen: true };
}

/** Whether the modules that this reusable pipeline expands to depend on parameters. */
export function dependsOnParams({ foreach }: PipelineModule, { pipeline }: ReusableUse): boolean {
  const type = foreach?.source.type;
  return type === 'expression' || type === 'matrix' || pipeline.settle !== undefined;
}

/**
 * The steps charged against the pipeline's work limit for each copy of a reusable pipeline, and for
 * each module and parameter in that copy. Text is charged separately.
 */
export const STEPS_PER_COPY = 100;

export function chargeExpansion(steps: number): void {
  chargePipeline(steps, 'expanding its reusable pipelines');
}

/**
 * A running total of a pipeline's modules. It enforces the module limit before the modules of
 * reusable pipelines are created.
 */
export class ModuleCount {
  #count = 0;

  /** @throws PipelineTooLarge */
  add(modules: number): void {
    this.#count += modules;
    if (this.#count > PIPELINE_MODULES_MAX)
      throw new PipelineTooLarge(
        `with its reusable pipelines the pipeline would have at least ${this.#count} modules; the limit is ${PIPELINE_MODULES_MAX}`,
      );
  }
}

/**
 * Returns the copies of the reusable pipeline that a module includes: one per `foreach` item, or a
 * single copy without `foreach`. Reports a problem if the items are unknown at submission.
 */
export function copiesOf(
  module: PipelineModule,
  part: ReusableUse,
  whole: Pipeline,
  known: KnownParams,
  count: ModuleCount,
  problems: Problems,
): readonly ReusableCopy[] {
  const { name, condition, foreach } = module;
  // Cache the expansions, so that copies with equal `with` values are expanded only once.
  const expansions = new Map<string, Pipeline>();
  const settled = (copy: ReusableCopy): ReusableCopy => {
    chargeExpansion(STEPS_PER_COPY * (1 + Object.keys(part.pipeline.params).length));
    const own = withOwnParams(copy, known, expansions, problems);
    count.add(own.pipeline.modules.length);
    return own;
  };
  if (foreach === null) return [settled({ ...part, of: name, name, legacyName: name, condition })];
  const items = itemsOf(name, foreach, part, whole, known, problems);
  const { names, legacyNames } = namesOfCopies(name, part.pipeline, items);
  return items.map((item, index) => {
    const rename = itemAsValue(item, index);
    const given = Array.from(part.given, ([param, { value, span }]) => {
      const text = settledText(renamedTemplate(value, rename));
      const fault =
        text === value ? undefined : withValueFault(param, part.pipeline.params[param]!, text);
      if (fault !== undefined)
        problems.add(span, `module ${quote(names[index]!)}: \`with\`: ${fault}`);
      return [param, { value: text, span }] as const;
    });
    return settled({
      ...part,
      of: name,
      name: names[index]!,
      legacyName: legacyNames[index]!,
      condition: condition === null ? null : renamed(condition, rename),
      given: new Map(given),
    });
  });
}

function itemsOf(
  module: string,
  { source, isMatrix = false }: PipelineForeach,
  { file, span }: ReusableUse,
  { params }: Pipeline,
  known: KnownParams,
  problems: Problems,
): readonly SpelledValue[] {
  const refuse = (why: string): readonly SpelledValue[] => {
    problems.add(
      span,
      `module ${quote(module)}: ${quote(file)} cannot be included once for each ${why}`,
      {
        hint: 'reusable pipelines are expanded at submission; build the list from parameters, or set `foreach` on the modules in that file',
      },
    );
    return [];
  };
  if (source.type === 'need') return refuse("item of another module's output");
  if (source.type === 'share') return refuse('file');
  if (source.type === 'nodes') return refuse('node');
  const texts =
    source.type === 'expression'
      ? [source.text]
      : source.type === 'matrix'
        ? [
            ...source.matrix.dimensions.map(([, list]) => list),
            source.matrix.include,
            source.matrix.exclude,
          ].filter((list) => typeof list === 'string')
        : [];
  if (texts.some((text) => readsAny(text, known.fromOutputs)))
    return refuse("item of another module's output");
  try {
    const list =
      source.type === 'matrix'
        ? { type: 'list' as const, ...combinations(module, source.matrix, known) }
        : source.type === 'expression'
          ? isMatrix
            ? { type: 'list' as const, ...combinations(module, source.text, known) }
            : sourceOfParams(module, source.text, params, known)
          : source;
    if (list.type !== 'list')
      return refuse(list.type === 'param' && params[list.param]!.table ? 'row of a table' : 'file');
    return list.values.map((value, at) => ({ value, written: list.written?.[at] ?? value }));
  } catch (error) {
    // Before submission, the list is computed from default parameter values. Ignore errors then,
    // because the submitted values may be valid.
    if (!isSkeinError(error) || !known.isOnlySeen) throw error;
    return [{ value: null }];
  }
}

function namesOfCopies(
  module: string,
  { modules }: Pipeline,
  items: readonly SpelledValue[],
): Record<'names' | 'legacyNames', readonly string[]> {
  const values = items.map(({ value, written = value }) => written);
  const legacy = values.map((value) => legacyValueName(value, ITEM_NAME_MAX));
  // The names of a module's dependencies are part of its cache key. If results are cached, a copy's
  // name must therefore depend neither on the other copies nor on the version.
  const isCached = modules.some(({ cache, needs }) => cache && needs.length > 0);
  const inner = modules.map(({ name }) => name);
  const legacyInner = modules.map(({ name, legacyName = name }) => legacyName);
  return {
    names: fittedNames(module, inner, isCached ? legacy : valueNames(values, ITEM_NAME_MAX)),
    legacyNames: fittedNames(module, legacyInner, legacy),
  };
}

/**
 * Returns a name such as `deploy (eu)` for each copy of a reusable pipeline. Users type these
 * names, so they are made unique and short enough for the module name limit.
 * @param inner The names of the modules in a copy.
 * @param names The names of the items.
 */
function fittedNames(module: string, inner: readonly string[], names: readonly string[]): string[] {
  const longest = inner.reduce((most, { length }) => Math.max(most, length), 0);
  const room = NAME_LENGTH_MAX - `${module} ()/`.length - longest;
  const lengthMax = Math.min(ITEM_NAME_MAX, Math.max(ITEM_NAME_MIN, room));
  const used = new Set<string>();
  return names.map((whole, index) => {
    const plain = whole.replaceAll(/[`()]/g, '');
    const called = clip(plain.trim(), lengthMax).trim() || `#${index}`;
    let name = called;
    for (let at = index; used.has(name); at++) {
      const number = ` #${at}`;
      name = `${clip(called, lengthMax - number.length)}${number}`;
    }
    used.add(name);
    return `${module} (${name})`;
  });
}

/** Returns a module of a reusable pipeline with the names that it has in a copy. */
export function namedInCopy(
  copy: ReusableCopy,
  { legacyName: own, ...module }: PipelineModule,
): PipelineModule {
  const name = `${copy.name}/${module.name}`;
  const legacyName = `${copy.legacyName}/${own ?? module.name}`;
  // No release accepted a longer name.
  const isRenamed = legacyName !== name && legacyName.length <= NAME_LENGTH_MAX;
  return { ...module, name, ...(isRenamed && { legacyName }) };
}

/**
 * Returns a `Rename` that replaces `item` and its properties with literal values. The properties
 * must match those that `itemData` in `expressions.ts` provides.
 */
function itemAsValue({ value, written = value }: SpelledValue, index: number): Rename {
  const own = typeof value === 'object' && value !== null ? Object.keys(value) : [];
  const fields = new Map<string, SpelledValue>([
    ['index', { value: index }],
    ['value', { value, written }],
    ...own.map((key): [string, SpelledValue] => [
      key,
      {
        value: (value as Readonly<Record<string, Json>>)[key]!,
        written: (written as Readonly<Record<string, Json>>)[key]!,
      },
    ]),
  ]);
  return (context, [field, ...rest]) => {
    if (context !== 'item') return undefined;
    if (field === undefined) return { text: valueText({ value, written }, false), parts: 0 };
    const key = fields.has(field)
      ? field
      : own.find((each) => each.toLowerCase() === field.toLowerCase());
    const found = fields.get(key ?? field) ?? { value: null };
    return { text: valueText(found, rest.length > 0), parts: 1 };
  };
}

/**
 * Returns an expression that evaluates to the value.
 * @param isRead Whether a property access, such as `.name`, will be appended to the expression.
 */
function valueText({ value, written = value }: SpelledValue, isRead: boolean): string {
  if (typeof value === 'string' && typeof written === 'string' && !isRead) return literal(value);
  const isPlain = typeof value !== 'object' && value === written;
  if (isPlain && !isRead) return literal(value);
  return value === null && !isRead
    ? 'null'
    : `fromJSON(${literal(JSON.stringify(jsonOf(value, written)))})`;
}

function jsonOf(value: Json, written: Json): unknown {
  if (typeof value === 'number') return typeof written === 'string' ? rawNumber(written) : value;
  if (typeof value !== 'object' || value === null) return value;
  const texts = written as Readonly<Record<string, Json>>;
  const entries = Object.entries(value).map(
    ([key, each]) => [key, jsonOf(each, texts[key]!)] as const,
  );
  return Array.isArray(value) ? entries.map(([, each]) => each) : Object.fromEntries(entries);
}

/** Evaluates the template now if its expressions contain no references. */
function settledText(template: string): string {
  if (!hasExpression(template) || namesOf(template).length > 0) return template;
  return asTemplate(evaluateEnv({ text: template }, { params: {}, needs: {} })['text']!);
}

/**
 * If the modules of the included pipeline depend on its parameters, expands that pipeline with this
 * copy's `with` values.
 */
function withOwnParams(
  copy: ReusableCopy,
  known: KnownParams,
  expansions: Map<string, Pipeline>,
  problems: Problems,
): ReusableCopy {
  const { pipeline, given, span, name } = copy;
  if (pipeline.settle === undefined) return copy;
  const values: Record<string, Json> = {};
  const standIns: Record<string, Json> = {};
  const left: Record<string, Json> = {};
  const open = placeholdersFor({ params: pipeline.params }, {});
  // The included pipeline is expanded before its defaults from `git` are known.
  for (const [param, { computed }] of Object.entries(pipeline.params))
    if (computed !== undefined && !given.has(param)) left[param] = null;
  for (const [param, { value }] of given) {
    if (isFileType(pipeline.params[param]!.type)) continue;
    const names = namesOf(value);
    const isLeft = names.some(
      ({ context, path: [first = ''] }) =>
        context !== 'params' || Object.hasOwn(known.fromOutputs, first),
    );
    const isOpen = names.some(({ path: [first = ''] }) => Object.hasOwn(known.standIns, first));
    if (isLeft) left[param] = null;
    else if (isOpen) standIns[param] = null;
    else values[param] = evaluateEnv({ value }, { params: known.params, needs: {} })['value']!;
  }
  try {
    const params = resolveParams(pipeline, { ...open, ...values });
    const key = JSON.stringify([params, standIns, left]);
    const expanded =
      expansions.get(key) ?? pipeline.settle({ ...known, params, standIns, fromOutputs: left });
    expansions.set(key, expanded);
    return { ...copy, pipeline: expanded };
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    if (!known.isOnlySeen) problems.add(span, `module ${quote(name)}: ${error.message}`);
    return copy;
  }
}
