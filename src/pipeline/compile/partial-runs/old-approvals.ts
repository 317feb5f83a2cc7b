/**
 * Finds approved work that a resume repeats without a new approval. The leader refuses that, unless
 * the resume lacks `resumes.repeated`: it then cannot tell an edited module from one in `--rerun`.
 */
import type { ModuleSpec, RunSpec } from '../../../core/cell/spec/types.ts';
import { CANCELLED, FAILURE, SUCCESS } from '../../../core/cell/state/conditions.ts';
import type { ResumedModule } from '../../../records/run.ts';
import { withDependents } from '../dependents.ts';

/** A module or an item, as the view of the resumed run shows it. */
export interface EarlierModule {
  readonly name: string;
  readonly phase: string;
  readonly item: { readonly of: string } | null;
}

export function hasApproval({ modules }: RunSpec): boolean {
  return modules.some(isApproval);
}

/** The modules of a resume, by position. */
export interface ApprovedWork {
  /** The modules that must not repeat a success, because their approvals are reused. */
  readonly guarded: ReadonlySet<number>;
  /** The modules that do not take over all their results, and everything downstream of those. */
  readonly changed: ReadonlySet<number>;
}

export function approvedWork(
  modules: readonly ModuleSpec[],
  resumed: readonly ResumedModule[],
  earlier: readonly EarlierModule[],
): ApprovedWork {
  const entries = new Map(resumed.map((entry) => [entry.module, entry]));
  const failed = namesIn(earlier, ['failed']);
  const skipped = namesIn(earlier, ['skipped']);
  const changed = withDependents(modules, ({ name, condition }, at) => {
    const entry = entries.get(at);
    if (entry === undefined) return condition === undefined || !skipped.has(name);
    const hasNewItems = condition === undefined && entry.items?.includes(0) === true;
    return hasNewItems || failed.has(name);
  });
  const approved = withDependents(modules, isApproval);
  // An answer is reused only if nothing before it runs again.
  const approvedAgain = withDependents(
    modules,
    (module, at) => isApproval(module) && changed.has(at),
  );
  const guarded = [...approved].filter((at) => !approvedAgain.has(at) && isPlainWork(modules[at]!));
  return { guarded: new Set(guarded), changed };
}

function namesIn(earlier: readonly EarlierModule[], phases: readonly string[]): Set<string> {
  const found = earlier.filter(({ phase }) => phases.includes(phase));
  return new Set(found.map(({ name, item }) => item?.of ?? name));
}

export function isApproval({ wait }: ModuleSpec): boolean {
  return wait?.kind === 'approval';
}

/** Every client protects effectful modules. Cleanups and publishers are part of each attempt. */
function isPlainWork({ effectful, wait, publishes, condition }: ModuleSpec): boolean {
  const under = condition?.under ?? SUCCESS;
  const isOrdinary = under !== 0 && (under & (FAILURE | CANCELLED)) === 0;
  return isOrdinary && !effectful && wait === undefined && publishes === undefined;
}
