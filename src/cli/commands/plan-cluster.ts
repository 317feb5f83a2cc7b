/**
 * `skein pipeline plan --cluster`: predicts each module's placement from the last successful run of
 * the same pipeline.
 */
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { formatCount } from '../../core/text/count.ts';
import { secondsText } from '../../core/text/duration.ts';
import { sizeText } from '../../core/text/size.ts';
import type { RunJson } from '../../http/views/runs.ts';
import {
  planOnCluster,
  type ClusterPlan,
  type PlannedModule,
} from '../../http/submissions/cluster-plan.ts';
import type { Client } from '../../client/client.ts';
import { oneLine } from '../output/format.ts';
import { PLAN_ROWS_MAX, PLAN_RUNS_SEARCHED_MAX } from '../limits.ts';
import { table, type Column } from '../output/table.ts';
import { availableRun } from '../client/available.ts';

export async function clusterPlan(client: Client, spec: RunSpec): Promise<ClusterPlan> {
  const [{ nodes }, earlier] = await Promise.all([
    client.call('GET /api/v1/nodes'),
    lastRun(client, spec.name),
  ]);
  return planOnCluster(spec, nodes, earlier);
}

/** Returns the most recent successful run with this name. */
async function lastRun(client: Client, name: string): Promise<RunJson | undefined> {
  const { runs } = await client.call('GET /api/v1/runs', {
    query: { phase: 'succeeded', limit: PLAN_RUNS_SEARCHED_MAX },
  });
  const found = runs.find((run) => run.name === name);
  return found && availableRun(client, found.runId);
}

const columns: Column<PlannedModule>[] = [
  { head: 'MODULE', cell: ({ module }) => oneLine(module) },
  {
    head: 'NODE',
    cell: ({ node, skipped }) => oneLine(node ?? (skipped === true ? 'skipped' : 'none')),
  },
  { head: 'START', cell: ({ startMs }) => (startMs === null ? '' : secondsText(startMs)) },
  {
    head: 'TO FETCH',
    cell: ({ bytesToMove, unknownInputs }) =>
      bytesToMove === 0 && unknownInputs > 0
        ? 'unknown'
        : `${sizeText(bytesToMove)}${unknownInputs > 0 ? ' or more' : ''}`,
  },
  { head: 'FETCH', cell: ({ moveMs }) => secondsText(moveMs) },
  {
    head: 'PREDICTED',
    cell: ({ predictedMs, predicted, skipped }) =>
      skipped === true
        ? ''
        : `${secondsText(predictedMs)}${predicted === 'average' ? ' (average)' : ''}`,
  },
];

/**
 * Formats a cluster plan.
 * @param all Whether to list every module instead of the first `PLAN_ROWS_MAX`.
 */
export function clusterPlanLines(
  { nodes, earlierRun, makespanMs, unplaced, assumedTools: assumed, modules }: ClusterPlan,
  all: boolean,
): string[] {
  const slots = nodes.reduce((sum, node) => sum + node.slots, 0);
  const where = `On ${formatCount(nodes.length, 'node')} with ${slots} CPU slots and no other load`;
  const source =
    earlierRun === null
      ? 'there is no earlier run of this pipeline to take durations and file sizes from'
      : `undeclared durations and file sizes are taken from run ${earlierRun.slice(0, earlierRun.indexOf('-') === -1 ? undefined : earlierRun.indexOf('-'))}`;
  const end =
    makespanMs === null
      ? `cannot finish, because no node meets the requirements of ${unplaced.slice(0, PLAN_ROWS_MAX).map(oneLine).join(', ')}`
      : `${secondsText(makespanMs)} expected`;
  const rows = modules.slice(0, all ? undefined : PLAN_ROWS_MAX);
  const more =
    rows.length < modules.length ? [`… and ${modules.length - rows.length} more (--all)`] : [];
  const taken =
    assumed.length === 0
      ? []
      : [
          `${assumed.map(oneLine).join(', ')}: assumed to be installed on every node, since no node has checked yet`,
        ];
  return [`${where}: ${end}; ${source}`, ...taken, '', table(rows, columns, false), ...more];
}
