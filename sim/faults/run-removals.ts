/** Removes finished runs from one cell, while other cells may still have copies of them. */
import type { Prng } from '../kernel/prng.ts';
import type { SimNode } from '../sim-node.ts';
import type { FaultContext, FaultKind, Injection } from './fault-kind.ts';

/** Each field is the mean interval between two removals of that kind; 0 disables them. */
export interface RemovalMix {
  readonly deleteEveryMs: number;
  readonly expireEveryMs: number;
}

/** A user deletes one of this many most recently finished runs, which may be live elsewhere. */
const DELETE_AMONG = 4;

export function removalFaults(bench: FaultContext, mix: RemovalMix): FaultKind[] {
  const random = bench.random.fork('removals');
  return [
    { name: 'deletions', everyMs: mix.deleteEveryMs, inject: () => deleteRun(bench, random) },
    { name: 'expiries', everyMs: mix.expireEveryMs, inject: () => expireRuns(bench, random) },
  ];
}

function hasFinishedRuns({ runtime, replica }: SimNode): boolean {
  return replica !== undefined && replica.cell === runtime?.cell && replica.state.finished.size > 0;
}

function deleteRun({ cluster }: FaultContext, random: Prng): Injection {
  const node = random.shuffle(cluster.up()).find(hasFinishedRuns);
  if (node === undefined) return 'nothing';
  const run = random.pick([...node.replica!.state.finished.values()].slice(-DELETE_AMONG));
  cluster.line(node.name, `a user deletes run ${run.shortId}`);
  const { process, runtime } = node.incarnation!;
  process.run(() => runtime.write({ type: 'removeRun', run: run.number }, () => undefined));
  return true;
}

/** Makes a leader retire its oldest finished runs, as it would after a week. */
function expireRuns({ cluster }: FaultContext, random: Prng): Injection {
  const node = random
    .shuffle(cluster.up())
    .find((one) => hasFinishedRuns(one) && one.replica!.mayPlan());
  if (node === undefined) return 'nothing';
  const replica = node.replica!;
  const { finished } = replica.state;
  const due = [...finished.values()].slice(0, random.int(1, finished.size));
  cluster.line(node.name, `the retention of ${due.map(({ shortId }) => shortId).join(' ')} ends`);
  for (const { runId } of due) cluster.checkers.ages.expired.add(runId);
  const runs = due.map(({ number }) => number);
  node.incarnation!.process.run(() =>
    replica.propose({ type: 'retire', now: replica.stamp(), runs }),
  );
  return true;
}
