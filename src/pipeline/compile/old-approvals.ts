/**
 * Finds approved work that a resume repeats without a new approval. The leader refuses that, unless
 * the resume lacks `resumes.repeated`: it then cannot tell an edited module from one in `--rerun`.
 */
import type { ModuleSpec, RunSpec } from '../../core/cell/spec/types.ts';
import { CANCELLED, FAILURE, SUCCESS } from '../../core/cell/state/conditions.ts';
import { commaList } from '../../core/text/list.ts';
import { dependentsOf, reachable } from './dependents.ts';

/** Longer lists of modules end with the number of remaining ones. */
const NAMES_SHOWN_MAX = 10;

/** A module or an item, as the view of the resumed run shows it. */
export interface EarlierModule {
  readonly name: string;
  readonly phase: string;
  readonly item: { readonly of: string } | null;
}

export function hasApproval({ modules }: RunSpec): boolean {
  return modules.some(isApproval);
}

/** Returns the names of the succeeded modules that run again, and are not known to be in `--rerun`. */
export function repeatsOnOldApproval(
  { modules, resumes }: RunSpec,
  earlier: readonly EarlierModule[],
): string[] {
  const entries = new Map(resumes?.modules.map((entry) => [entry.module, entry]));
  const named = new Set(resumes?.repeated);
  const succeeded = namesIn(earlier, ['succeeded', 'cached']);
  const failed = namesIn(earlier, ['failed']);
  const skipped = namesIn(earlier, ['skipped']);
  const dependents = dependentsOf(modules, ({ needs }) => needs);
  const withDependents = (
    isChosen: (module: ModuleSpec, at: number) => boolean,
  ): Map<number, ModuleSpec> => {
    const chosen = [...modules.entries()].filter(([at, module]) => isChosen(module, at));
    return reachable(new Map(chosen), dependents);
  };
  const changed = withDependents(({ name, condition }, at) => {
    const entry = entries.get(at);
    if (entry === undefined) return condition === undefined || !skipped.has(name);
    const hasNewItems = condition === undefined && entry.items?.includes(0) === true;
    return hasNewItems || failed.has(name);
  });
  const approved = withDependents(isApproval);
  // An answer is reused only if nothing before it runs again.
  const approvedAgain = withDependents((module, at) => isApproval(module) && changed.has(at));
  return modules
    .filter((module, at) => {
      const hasOldApproval = approved.has(at) && !approvedAgain.has(at);
      const isRepeated = succeeded.has(module.name) && !entries.has(at);
      return hasOldApproval && isRepeated && !named.has(at) && isPlainWork(module);
    })
    .map(({ name }) => name);
}

/** @param run The short ID of the resumed run. */
export function oldApprovalText(names: readonly string[], run: string): string {
  return `${commaList(names, NAMES_SHOWN_MAX)} succeeded in run ${run}, and can run again without a new approval`;
}

function namesIn(earlier: readonly EarlierModule[], phases: readonly string[]): Set<string> {
  const found = earlier.filter(({ phase }) => phases.includes(phase));
  return new Set(found.map(({ name, item }) => item?.of ?? name));
}

function isApproval({ wait }: ModuleSpec): boolean {
  return wait?.kind === 'approval';
}

/** Every client protects effectful modules. Cleanups and publishers are part of each attempt. */
function isPlainWork({ effectful, wait, publishes, condition }: ModuleSpec): boolean {
  const under = condition?.under ?? SUCCESS;
  const isOrdinary = under !== 0 && (under & (FAILURE | CANCELLED)) === 0;
  return isOrdinary && !effectful && wait === undefined && publishes === undefined;
}
