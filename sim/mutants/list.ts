/** Lists all mutants. A mutant disables one protocol rule through a flag that only tests set. */
import { cellMutants, policyMutants, triggerMutants } from './flags/cell.ts';
import { raftMutants } from './flags/raft.ts';
import { runtimeMutants } from './flags/runtime.ts';
import { ackMutants } from './early-acks.ts';
import { levelMutants } from './early-level.ts';
import { portMutants } from './ports.ts';
import { timingMutants } from './timing.ts';

export interface Mutant {
  readonly name: string;
  /** The protocol rule that the mutant disables. */
  readonly rule: string;
  readonly breaks: string;
}

/**
 * All mutants except those for hedging, which have no drills yet. The reference model in
 * test/core/cell catches those. `reducerMutants` also have their tests there.
 */
export const mutants: readonly Mutant[] = [
  ...raftMutants,
  ...cellMutants,
  ...policyMutants.filter(({ rule }) => rule !== 'claims: hedging'),
  ...triggerMutants,
  ...runtimeMutants,
  ...timingMutants,
  ...ackMutants,
  ...levelMutants,
  ...portMutants,
];
