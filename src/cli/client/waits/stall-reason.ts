/** Asks why a run is stalled, which means that it has ready modules but no running ones. */
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { firstLines } from '../../../core/text/list.ts';
import { oneLine } from '../../output/format.ts';
import { groupNames } from '../../output/render.ts';
import type { Client } from '../../../client/client.ts';
import { askWaits } from './active-runs.ts';

/** How often to check for a stalled run. */
export const PLACEMENT_CHECK_MS = 3000;
const REASONS_SHOWN_MAX = 3;

export interface StallReason {
  readonly text: string;
  /** It changes only with the cause, whereas `text` also contains the elapsed time. */
  readonly key: string;
  /** Whether no node meets the requirements of any of the ready modules. */
  readonly isUnfit?: boolean;
  /** Whether that is so for at least one of them. */
  readonly hasUnfit?: boolean;
  /** The codes of all reasons, each once. */
  readonly codes?: readonly string[];
}

/**
 * Whether the stall check with this number should ask why the run is stalled. After the first two
 * checks, only every fourth does, because each request makes the leader examine the whole run.
 */
export function isCheckDue(check: number): boolean {
  return check <= 2 || check % 4 === 0;
}

export async function stallReason(
  client: Client,
  run: string,
  signal: AbortSignal,
): Promise<StallReason> {
  const { groups } = await client.call('GET /api/v1/runs/{run}/explain', { run, signal });
  if (groups.length === 0) return { text: 'no module has been scheduled yet', key: '' };
  const reasons = groups.map((group) => `${groupNames(group)}: ${oneLine(group.summary)}`);
  const shown = firstLines(reasons, REASONS_SHOWN_MAX);
  const unfit = groups.filter(({ reasons }) => reasons.some(({ code }) => code === 'unfit'));
  // Callers have their own advice for modules that fit no node.
  const wait = unfit.length === 0 ? (await askWaits(client, [run])).get(run) : undefined;
  const advice = wait?.blocked === true && wait.advice !== '' ? `. ${oneLine(wait.advice)}` : '';
  return {
    text: shown.join('; ') + advice,
    key: JSON.stringify(
      groups.map(({ modules, reasons }) => [modules, reasons.map(({ code }) => code)]),
    ),
    isUnfit: unfit.length === groups.length,
    hasUnfit: unfit.length > 0,
    codes: [...new Set(groups.flatMap(({ reasons }) => reasons.map(({ code }) => code)))],
  };
}

/**
 * Whether `--skip-unplaceable` would skip a part of a run.
 * @param known The run's spec, if the caller has it.
 */
export async function canSkipUnplaceable(
  client: Client,
  run: string,
  known: RunSpec | undefined,
): Promise<boolean> {
  const { skipUnplaceable } = await import('../../../pipeline/placement/skip-unplaceable.ts');
  const spec = known ?? (await client.call('GET /api/v1/runs/{run}/spec', { run }));
  const { nodes } = await client.call('GET /api/v1/nodes');
  return skipUnplaceable(spec, nodes) !== spec;
}
