/**
 * Builds the recent activity of all nodes. Long executions are listed individually, and short ones
 * are aggregated into busy time.
 */
import { moduleName } from '../../../core/cell/state/accessors.ts';
import { titleField } from '../../../core/cell/state/names/item-names.ts';
import {
  executionsOf,
  type ExecutionTimes,
} from '../../../core/cell/state/history/execution-history.ts';
import type { CellState, ModuleRecord } from '../../../core/cell/state/state.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import type { Activity } from '../../api.ts';
import { nodeName } from './views.ts';

export const ACTIVITY_MS = 600_000;
/**
 * Executions shorter than this are aggregated, because their bars in the activity chart would be
 * too thin to see.
 */
const STEP_MS = 2000;
/** The maximum number of executions listed individually. The rest are aggregated. */
const BARS_MAX = 5000;
/**
 * Processing one module counts as this many steps of a `Slice`, the work budget for one event loop
 * turn.
 */
const MODULE_STEPS = 5;

/** When each node became leader, oldest first. The node is '' while no leader was known. */
export type Leaders = readonly { readonly node: NodeId | ''; readonly at: number }[];

export function* activity(
  state: CellState,
  now: number,
  leaders: Leaders,
  slice: Slice,
): Generator<undefined, Activity> {
  const since = now - ACTIVITY_MS;
  const bars: Activity['bars'][number][] = [];
  const busy = new Map<string, { node: string; at: number; ms: number; failed: number }>();
  const add = (module: ModuleRecord, execution: ExecutionTimes): void => {
    const { claimedAt, endedAt, end, nodeId } = execution;
    const to = end === 'running' ? now : endedAt;
    if (claimedAt === 0 || to < since) return;
    const node = nodeName(state, nodeId);
    if (to - claimedAt >= STEP_MS && bars.length < BARS_MAX) {
      const { shortId, spec } = module.run;
      const what = {
        run: shortId,
        name: spec.name,
        module: moduleName(module),
        ...titleField(module),
      };
      bars.push({ node, ...what, state: end, from: Math.max(since, claimedAt), to });
      return;
    }
    const at = Math.max(since, Math.floor(claimedAt / STEP_MS) * STEP_MS);
    const key = `${at} ${node}`;
    const known = busy.get(key) ?? { node, at, ms: 0, failed: 0 };
    busy.set(key, known);
    known.ms += to - claimedAt;
    if (end === 'failed' || end === 'lost') known.failed += 1;
  };
  for (const run of state.runs.values()) {
    if (run.startedAt === 0 || (run.finishedAt !== 0 && run.finishedAt < since)) continue;
    for (const module of run.modules) {
      if (module.fence !== 0 && (module.finishedAt === 0 || module.finishedAt >= since))
        for (const execution of executionsOf(module)) add(module, execution);
      if (slice.spent(MODULE_STEPS)) yield undefined;
    }
  }
  const led = leaders.flatMap(({ node, at }, index) => {
    const to = leaders[index + 1]?.at ?? now;
    return node === '' ? [] : { node: nodeName(state, node), from: Math.max(since, at), to };
  });
  return {
    since,
    now,
    stepMs: STEP_MS,
    bars,
    busy: [...busy.values()],
    led: led.filter(({ to }) => to > since),
  };
}
