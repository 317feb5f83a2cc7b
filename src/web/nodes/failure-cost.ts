/** Turns the prediction for a node's failure into a list of consequences, worst first. */
import { groupedCount } from '../../core/text/count.ts';
import { shortSize } from '../../core/text/size.ts';
import { furtherFailures } from '../../core/text/tolerance.ts';
import type { NodeLossJson } from '../../http/views/cluster.ts';
import { nameList } from './node-status.ts';

export interface Consequence {
  readonly state: 'failed' | 'warning' | 'info' | 'succeeded';
  readonly title: string;
  readonly note: string;
  /** A few words for the table of nodes. */
  readonly brief: string;
}

const severities = ['failed', 'warning', 'info', 'succeeded'];

/**
 * Returns at least two consequences: one for the work and one for the cluster.
 * @param others The names of the other online nodes that store the cluster's state.
 * @param takeoverMs The time after which the other node of a pair takes over, if it can.
 * @param accepting The names of the other online nodes that are not drained.
 */
export function consequencesOf(
  loss: NodeLossJson,
  others: readonly string[],
  takeoverMs?: number,
  accepting = others,
): Consequence[] {
  const work = workConsequences(loss);
  if (work.length === 0)
    work.push({
      state: 'succeeded',
      title: 'No work would be lost',
      note: `Nothing is running on ${loss.node}, and no artifact exists only there.`,
      brief: 'No work is lost',
    });
  return [...work, clusterConsequence(loss, others, takeoverMs, accepting)].toSorted(
    (a, b) => severities.indexOf(a.state) - severities.indexOf(b.state),
  );
}

function workConsequences(loss: NodeLossJson): Consequence[] {
  const { node } = loss;
  const onlyCopy = `Only ${node} has the artifacts of`;
  const kinds = [
    ['failing', 'failed', 'would fail', onlyCopy, 'Effectful modules cannot run again.'],
    ['gone', 'warning', 'would lose artifacts', onlyCopy, ''],
    ['remade', 'warning', 'would run again', onlyCopy, ''],
    ['stranded', 'warning', 'would have to wait', `Only ${node} meets the requirements of`, ''],
    [
      'effectful',
      'warning',
      'would be held',
      'The failure would interrupt',
      'An effectful module restarts only once it has certainly stopped.',
    ],
    ['restarted', 'info', 'would restart', 'The failure would interrupt', ''],
  ] as const;
  return kinds
    .filter(([kind]) => loss[kind].count > 0)
    .map(([kind, state, verb, lead, remark]) => {
      const { count, modules, bytes: size } = loss[kind];
      const title = `${groupedCount(count, 'module')} ${verb}`;
      const sized = lead === onlyCopy ? ` (${shortSize(size)})` : '';
      const note = `${lead} ${nameList(modules, count)}${sized}. ${remark}`.trim();
      return { state, title, note, brief: title };
    });
}

function clusterConsequence(
  { node, leads, successors, lossesTolerated }: NodeLossJson,
  others: readonly string[],
  takeoverMs: number | undefined,
  accepting: readonly string[],
): Consequence {
  if (others.length === 0)
    return {
      state: 'warning',
      title: `Runs would stop until ${node} returns`,
      note: 'No other online node can take over. Add a node to keep running if this one fails.',
      brief: 'Runs stop',
    };
  if (accepting.length === 0)
    return {
      state: 'warning',
      title: 'No run would continue',
      note: 'Every other node is drained. Runs would wait until you undrain one.',
      brief: 'Runs wait',
    };
  if (successors.length === 0 && takeoverMs !== undefined) {
    const seconds = Math.round(takeoverMs / 1000);
    return {
      state: 'info',
      title: `Runs would pause for about ${groupedCount(seconds, 'second')}`,
      note: `Then ${nameList(others)} takes over.`,
      brief: `Runs pause for ${seconds}s`,
    };
  }
  if (successors.length === 0)
    return {
      state: 'warning',
      title: 'Runs would pause',
      note: 'Too few nodes would be left. By default, earlier runs wait until a node returns.',
      brief: 'Runs pause',
    };
  const handover = leads
    ? 'Another node would become the leader within moments.'
    : 'The leader would not change.';
  return {
    state: 'succeeded',
    title: `Runs would continue on ${nameList(accepting)}`,
    note: `${handover} After that, ${furtherFailures(lossesTolerated)}.`,
    brief: leads ? 'Another node takes over' : 'Runs continue',
  };
}
