/**
 * Makes finished runs share the parts in which they are equal, because a cell retains thousands of
 * runs of a few pipelines. A part is only replaced by an equal one, so members need not agree on
 * what is shared.
 */
import { BytePatcher, type Bytes } from '../../../lib/patched-bytes.ts';
import type { Requirement } from '../../spec/matching.ts';
import type { Children } from '../../spec/needs.ts';
import type { RunSpec } from '../../spec/types.ts';

/** Few runs are larger than this, and comparing them would take long. */
const MODULES_MAX = 200;
/** The number of pipelines whose last run is remembered. */
const PIPELINES_MAX = 128;

/** The fields of a `RunRecord` that can be shared. */
interface FinishedRun {
  spec: RunSpec;
  source: Bytes | null;
  childStart: Int32Array;
  childList: Int32Array;
  readonly modules: readonly { readonly template: number; requirement: Requirement }[];
}

/** The parts of a finished run that the next run of its pipeline probably has too. */
interface Parts extends Children {
  readonly spec: Omit<RunSpec, 'params'>;
  /** The requirement of each module of the spec. */
  readonly requirements: readonly Requirement[];
}

/** Returns a text that is equal for runs of the same pipeline file. */
export function pipelineKeyOf({ origin, name }: RunSpec): string {
  return origin?.bundle ?? name;
}

export class SharedParts {
  readonly #patcher = new BytePatcher();
  readonly #byPipeline = new Map<string, Parts>();
  #latest: Parts | undefined;

  /** Call this once the run's spec is a summary. */
  share(run: FinishedRun): void {
    const key = pipelineKeyOf(run.spec);
    if (run.source instanceof Uint8Array) run.source = this.#patcher.compact(key, run.source);
    if (run.modules.length > MODULES_MAX) return;
    const known = this.#byPipeline.get(key) ?? this.#latest;
    if (known !== undefined) takeEqualParts(run, known);
    this.#latest = partsOf(run);
    this.#byPipeline.set(key, this.#latest);
    if (this.#byPipeline.size > PIPELINES_MAX)
      this.#byPipeline.delete(this.#byPipeline.keys().next().value!);
  }
}

function partsOf({ spec, modules, childStart, childList }: FinishedRun): Parts {
  const { params: _params, ...rest } = spec;
  const requirements = spec.modules.map((_, position) => modules[position]!.requirement);
  return { spec: rest, requirements, childStart, childList };
}

function takeEqualParts(run: FinishedRun, known: Parts): void {
  const spec = { ...run.spec };
  for (const field of Object.keys(known.spec) as (keyof Parts['spec'])[])
    if (field in spec && isEqual(spec[field], known.spec[field]))
      (spec as Record<string, unknown>)[field] = known.spec[field];
  run.spec = spec;
  if (spec.modules !== known.spec.modules) return;
  run.childStart = known.childStart;
  run.childList = known.childList;
  for (const module of run.modules) {
    const requirement = known.requirements[module.template]!;
    if (isEqual(module.requirement, requirement)) module.requirement = requirement;
  }
}

/** Compares arrays and plain objects by content, including the order of keys, and all else by identity. */
function isEqual(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (Array.isArray(a) && Array.isArray(b))
    return a.length === b.length && a.every((item, at) => isEqual(item, b[at]));
  if (!isPlainObject(a) || !isPlainObject(b)) return false;
  const [keys, others] = [Object.keys(a), Object.keys(b)];
  return (
    keys.length === others.length &&
    keys.every((key, at) => key === others[at] && isEqual(a[key], b[key]))
  );
}

function isPlainObject(value: unknown): value is Record<string, unknown> {
  return (
    typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype
  );
}
