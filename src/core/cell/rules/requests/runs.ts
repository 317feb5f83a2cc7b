/** The commands that cancel, keep or remove a run. */
import type { CommandOf } from '../../spec/commands.ts';
import { ITEMS_PER_ENTRY_MAX } from '../../spec/limits.ts';
import { type Applied, ok, rejected, rejectedAsFinal } from '../../spec/reply.ts';
import type { CellEvent } from '../../spec/types.ts';
import { recordCancel } from '../../state/requests/facts.ts';
import { type CellState, isRunFinal } from '../../state/state.ts';
import { cancelRun } from '../endings/stop-run.ts';
import { expireResults, removeRun, retire } from '../retention.ts';
import { isDeletedElsewhere, keep } from '../../retention/kept.ts';
import { recordOverride } from '../../retention/overrides.ts';

export const runRules = { cancel, keep: keepRun, remove, retire: retireRuns };

function cancel(state: CellState, { run: number, reason }: CommandOf<'cancel'>): Applied {
  const run = state.runs.get(number);
  if (run === undefined) return rejected('RUN_NOT_FOUND', `run ${number} does not exist`);
  if (isRunFinal(run.phase)) return rejectedAsFinal(run);
  const events: CellEvent[] = [];
  cancelRun(state, run, reason, events, true, 'user');
  recordCancel(state, run);
  return { reply: ok, events };
}

function keepRun(state: CellState, command: CommandOf<'keep'>): Applied {
  const applied = keep(state, command);
  const run = state.finished.get(command.run);
  if (command.on || applied.reply.type !== 'ok' || run === undefined) return applied;
  return isDeletedElsewhere(state, run) ? removeRun(state, run.number) : applied;
}

function remove(state: CellState, { run }: CommandOf<'remove'>): Applied {
  return removeRun(state, run);
}

function retireRuns(state: CellState, command: CommandOf<'retire'>): Applied {
  if (command.runs.length > ITEMS_PER_ENTRY_MAX)
    return rejected('LIMIT_EXCEEDED', `more than ${ITEMS_PER_ENTRY_MAX} runs in one entry`);
  const events: CellEvent[] = [];
  retire(state, command.runs, events);
  expireResults(state, command.uncached ?? []);
  state.backlog.keptKeys.expire(state.now, ITEMS_PER_ENTRY_MAX);
  for (const { name, limit } of command.overrides ?? []) recordOverride(state, name, limit);
  return { reply: ok, events };
}
