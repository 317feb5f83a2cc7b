/** Counts the slots that each user's claims hold, and applies the slot limits of tokens. */
import { mutant } from '../../../lib/mutants.ts';
import type { Actor } from '../../../../records/access.ts';
import { requiresOf } from '../../spec/lists/foreach-spec.ts';
import { MILLI, type Requirement } from '../../spec/matching.ts';
import type { RunSpec } from '../../spec/types.ts';
import type { CellState, ModuleRecord, RunRecord } from '../state.ts';

/**
 * The least that a claim counts towards a slot limit, in thousandths of a slot. Otherwise a token
 * could run any number of modules with `cpu: 0`.
 */
const CAPPED_MILLI_CPU_MIN = 100;

type Limited = Pick<RunRecord, 'slotsMax'>;

/** Returns what one claim adds to its user's total, in thousandths of a slot. */
export function chargeOf({ slotsMax }: Limited, { milliCpu }: Requirement): number {
  return slotsMax === 0 ? milliCpu : Math.max(milliCpu, CAPPED_MILLI_CPU_MIN);
}

/** Adds to a user's total. A total of 0 has no entry. */
export function addMilliCpu(totals: Map<string, number>, user: string, milliCpu: number): void {
  const total = (totals.get(user) ?? 0) + milliCpu;
  if (total === 0) totals.delete(user);
  else totals.set(user, total);
}

/** Counts a claim that takes (`by` is 1) or releases (`by` is -1) its slots. */
export function chargeUser(state: CellState, { run, requirement }: ModuleRecord, by: 1 | -1): void {
  addMilliCpu(state.milliCpuByUser, run.user, by * chargeOf(run, requirement));
}

/** Whether one more claim would take a user who holds `milliCpu` over its slot limit. */
export function exceedsSlots(user: Limited, milliCpu: number, requirement: Requirement): boolean {
  return user.slotsMax > 0 && milliCpu + chargeOf(user, requirement) > user.slotsMax * MILLI;
}

/**
 * Whether the slot limit of the run's token leaves no room for a claim of this module.
 * @param pending What the planner's unapplied entries add to the user's total.
 */
export function isOverSlotLimit(
  state: CellState,
  { run, requirement }: ModuleRecord,
  pending = 0,
): boolean {
  if (run.slotsMax === 0) return false;
  const held = mutant(state.hooks, 'slot-limit-per-run')
    ? run.milliCpuUsed
    : (state.milliCpuByUser.get(run.user) ?? 0);
  return exceedsSlots(run, held + pending, requirement);
}

/** Returns why the actor's slot limit could never admit a module of this run, or undefined. */
export function oversizedProblem({ modules }: RunSpec, by: Actor | undefined): string | undefined {
  if (by?.cap === undefined) return undefined;
  const { slots } = by.cap;
  for (const module of modules) {
    if (module.wait !== undefined || module.condition?.under === 0) continue;
    const large = requiresOf(module).find(({ cpu }) => Math.round(cpu * MILLI) > slots * MILLI);
    if (large !== undefined)
      return `module ${module.name} requires ${large.cpu} slots, but token ${by.name} is limited to ${slots}; lower \`requires.cpu\` or use another token`;
  }
  return undefined;
}
