/** The log commands `backfill` and `backfillCancel`. */
import type { BackfillRequest } from '../../../../records/automation/backfill.ts';
import {
  BACKFILL_TIMES_MAX,
  BACKFILLS_MAX,
} from '../../../../records/automation/trigger-limits.ts';
import type { CommandOf } from '../../../../core/cell/spec/commands.ts';
import { ok, rejected, type Applied } from '../../../../core/cell/spec/reply.ts';
import type { CellState } from '../../../../core/cell/state/state.ts';
import { deleteRows } from '../../../../core/cell/tables/table.ts';
import { decodeValue, encodeValue } from '../../../../core/cell/tables/values.ts';
import { heldUntil } from '../holds.ts';
import { repositoryOf } from '../../../repositories/core/known-refs.ts';
import { beginRound } from '../occasions/ran-times.ts';
import { triggerRow } from '../../../../core/cell/occasions/rows.ts';
import { backfillsOf, isUnfinished, nextTimeOf, storeBackfill } from './rows.ts';
import { lastOf, seriesOf, timesOf } from '../occasions/series.ts';

export function noBackfills(name: string): string {
  return `trigger ${name} follows a repository, so it has no pipeline for a past time; build a branch or a tag with \`skein trigger run\``;
}

export function addBackfill(state: CellState, command: CommandOf<'backfill'>): Applied {
  const { name, row, id, request } = command;
  const table = state.tables.backfills;
  if (table.rows.has(id) || table.tombstones.has(id)) return { reply: ok, events: [] };
  const trigger = triggerRow(state, name, row);
  if (trigger === undefined) return rejected('REQUEST_INVALID', `trigger ${name} was removed`);
  if (repositoryOf(trigger) !== undefined) return rejected('REQUEST_INVALID', noBackfills(name));
  const backfill = {
    name,
    row,
    request,
    round: 0,
    createdAt: Math.floor(state.now),
    heldUntil: heldUntil(state, row),
    startedUpTo: 0,
    open: [],
    failed: [],
    skipped: [],
    stopped: 'no',
    problem: '',
  } as const;
  const fits = decodeValue('backfills', encodeValue('backfills', backfill)) !== undefined;
  if (!fits || id === '' || !id.isWellFormed() || !hasValidTimes(request))
    return rejected('REQUEST_INVALID', 'the backfill is not valid');
  const busy = backfillsOf(state, row).find((other) => nextTimeOf(other.backfill) !== undefined);
  if (busy !== undefined)
    return rejected(
      'LIMIT_EXCEEDED',
      `trigger ${name} has a backfill in progress; wait for it, or stop it with \`skein trigger backfill ${name} --cancel\``,
    );
  if (!makeSpace(state))
    return rejected('LIMIT_EXCEEDED', `the cluster has ${BACKFILLS_MAX} unfinished backfills`);
  const times = seriesOf(timesOf(request.times));
  const round = request.onlyFailed ? beginRound(state, row) : 0;
  storeBackfill(state, id, { ...backfill, round, request: { ...request, times } });
  return { reply: ok, events: [] };
}

/** Stops a trigger's backfills from starting runs. Their unfinished runs continue. */
export function cancelBackfills(state: CellState, { row }: CommandOf<'backfillCancel'>): Applied {
  for (const { id, backfill } of backfillsOf(state, row))
    if (nextTimeOf(backfill) !== undefined)
      storeBackfill(state, id, { ...backfill, stopped: 'cancelled', problem: '' });
  return { reply: ok, events: [] };
}

function hasValidTimes({ from, to, times }: BackfillRequest): boolean {
  return (
    times.reduce((sum, { count }) => sum + count, 0) <= BACKFILL_TIMES_MAX &&
    times.every((one) => one.first >= Math.max(1, from) && lastOf(one) <= to)
  );
}

/** Removes the oldest finished backfills until another one fits, and returns whether it does. */
function makeSpace(state: CellState): boolean {
  const table = state.tables.backfills;
  for (const { id, backfill } of backfillsOf(state))
    if (table.rows.size >= BACKFILLS_MAX && !isUnfinished(backfill)) deleteRows(table, id);
  return table.rows.size < BACKFILLS_MAX;
}
