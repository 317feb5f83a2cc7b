/**
 * Builds the API's explanations of why modules are not running. They extend the `Explainer`'s
 * output with details of the run, with nodes that have no session, and with a note if there is no
 * leader.
 */
import { moduleName } from '../../../core/cell/state/accessors.ts';
import { titleField } from '../../../core/cell/state/names/item-names.ts';
import {
  countOf,
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../../core/cell/state/state.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import type { Explainer, Reason, Explanation } from '../../../core/plan/explain/explain.ts';
import type { NodeExplanation } from '../../../core/plan/explain/nodes.ts';
import { pauseReasons } from '../../../core/plan/explain/reasons.ts';
import { formatCount } from '../../../core/text/count.ts';
import { formatSpan } from '../../../core/text/duration.ts';
import type { ModuleExplanation, NodeView, RunExplanation } from '../../api.ts';
import { shownPhase } from './views.ts';
import { openWaitsOf } from '../../../core/cell/waits/status.ts';
import { runWaitText } from '../../../core/plan/explain/waits.ts';
import { isNotice } from '../../../core/lib/node-condition.ts';
import { queuedCount } from '../../../core/cell/state/scheduling/queued-ahead.ts';

export function moduleExplanation(module: ModuleRecord, explainer: Explainer): ModuleExplanation {
  const { run, phase } = module;
  return {
    runId: run.runId,
    shortId: run.shortId,
    module: moduleName(module),
    ...titleField(module),
    phase: shownPhase(phase, module),
    ...explainer.module(module),
  };
}

export function* runExplanation(
  state: CellState,
  run: RunRecord,
  explainer: Explainer,
  now: number,
  slice: Slice,
): Generator<undefined, RunExplanation> {
  const { runId, shortId, phase } = run;
  if (isRunFinal(phase))
    return {
      runId,
      shortId,
      phase,
      summary: `the run has ${phase === 'cancelled' ? 'been cancelled' : phase}`,
      groups: [],
    };
  const waits = openWaitsOf(run).length;
  const queued = queuedCount(run);
  const counts = `${countOf(run, 'claimed') - queued} running, ${countOf(run, 'ready') + queued} ready, ${countOf(run, 'waiting') - waits} waiting for dependencies`;
  const taken = run.unconfirmed.size;
  const files =
    taken === 0
      ? []
      : [`checking that the files of ${formatCount(taken, 'earlier result')} still exist`];
  const summary = [
    counts,
    ...(waits === 0 ? [] : [runWaitText(run)]),
    ...files,
    ...pauseReasons(state, run, Math.max(now, state.now)).map(({ text }) => text),
  ].join('; ');
  const groups = [...(yield* explainer.run(run, slice)), ...explainer.waits(run)];
  return { runId, shortId, phase, summary, groups };
}

/**
 * Adds information from gossip to an explanation: node conditions, failed probes, and nodes that
 * have no session with the leader.
 */
export function withGossip<
  E extends Pick<Explanation, 'nodes' | 'reasons' | 'isForWorkers' | 'isUnopenedWait' | 'pinnedTo'>,
>({ pinnedTo, ...rest }: E, members: readonly NodeView[]): E {
  const explained = rest as E;
  if (
    explained.isForWorkers === true ||
    explained.isUnopenedWait === true ||
    explained.reasons.some(
      ({ code }) => code === 'executing' || code === 'items' || code === 'ended' || code === 'wait',
    )
  )
    return explained;
  // A module that is queued on a node has no verdicts, which says nothing about any node's session.
  if (explained.nodes.length === 0 && explained.reasons.some(({ code }) => code === 'soon'))
    return explained;
  const views = new Map(members.map((node) => [node.nodeId, node]));
  const nodes = explained.nodes.map(({ probes = [], ...answer }): NodeExplanation => {
    const { troubles = [], capabilities } = views.get(answer.nodeId) ?? {};
    const failures = new Map(Object.entries(capabilities?.probeFailures ?? {}));
    const texts =
      answer.verdict === 'unfit'
        ? probes.flatMap((probe) => failures.get(probe) ?? [])
        : troubles.flatMap((one) => (isNotice(one) ? [] : one.text));
    return { ...answer, text: [answer.text, ...texts].join('; ') };
  });
  const known = new Set(nodes.map(({ nodeId }) => nodeId));
  const strangers = members
    .filter(({ nodeId }) => !known.has(nodeId) && (pinnedTo ?? nodeId) === nodeId)
    .map(({ nodeId, name, state, lastSeenMs, asleep }): NodeExplanation => {
      if (asleep) return { node: name, nodeId, verdict: 'closed', text: 'is asleep' };
      const text =
        state === 'dead' || state === 'suspect'
          ? `not responding (last seen ${formatSpan(lastSeenMs)} ago)`
          : 'has no session with the leader yet';
      return { node: name, nodeId, verdict: 'silent', text };
    });
  return { ...explained, nodes: [...nodes, ...strangers] };
}

export const leaderless: Reason = {
  code: 'no-leader',
  text: 'there is no leader, so no modules are being scheduled',
};

/** Marks an explanation as based on this node's last known state, because there is no leader. */
export function withoutLeader<
  E extends { readonly summary: string; readonly reasons: readonly Reason[] },
>(explained: E): E {
  if (
    explained.reasons.some(
      ({ code }) => code === 'executing' || code === 'items' || code === 'ended',
    )
  )
    return explained;
  const reasons = [leaderless, ...explained.reasons.filter(({ code }) => code !== 'soon')];
  return { ...explained, reasons, summary: reasons.map(({ text }) => text).join('; ') };
}
