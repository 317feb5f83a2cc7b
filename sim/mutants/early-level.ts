/**
 * A mutant (deliberate bug) that raises the feature level before all members support it. It
 * proposes the increase on the leader's behalf, so the production code needs no flag for it.
 */
import type { NodeRuntime } from '../../src/runtime/node-runtime.ts';
import type { Process } from '../kernel/kernel.ts';

export const levelMutants = [
  {
    name: 'level-raised-early',
    rule: 'versions: levels',
    breaks: 'The leader raises the feature level to its own without waiting for the other members.',
  },
] as const;

type LevelMutant = (typeof levelMutants)[number]['name'];

const LOOK_MS = 100;

export function raiseLevelEarly(
  { host, context }: NodeRuntime,
  process: Process,
  mutants: ReadonlySet<string>,
): void {
  if (!mutants.has('level-raised-early' satisfies LevelMutant)) return;
  const look = (): void => {
    const { leader, replica } = host;
    const { level } = context;
    if (leader !== undefined && replica !== undefined && replica.state.level < level)
      replica.propose({ type: 'level', now: replica.stamp(), level });
    process.setTimer(LOOK_MS, look);
  };
  process.setTimer(LOOK_MS, look);
}
