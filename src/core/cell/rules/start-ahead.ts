/** The `start` command, which records that a node has started claims from its queue. */
import type { CommandOf } from '../spec/commands.ts';
import { ok, type Applied } from '../spec/reply.ts';
import type { CellEvent } from '../spec/types.ts';
import { wasQueued } from '../state/scheduling/queued-ahead.ts';
import { readyAt } from '../state/history/execution-history.ts';
import { editModule } from '../state/mutate.ts';
import { moduleAt, type CellState, type ModuleRecord } from '../state/state.ts';
import { moduleEvent } from './endings/close-module.ts';

/** A start is recorded even if its claim has ended since, for example by a cancel. */
export function start(state: CellState, { starts }: CommandOf<'start'>): Applied {
  const events: CellEvent[] = [];
  for (const { run, module: index, fence, agoMs } of starts) {
    const module = moduleAt(state, run, index);
    if (module?.fence === fence) recordStart(state, module, agoMs, events);
  }
  return { reply: ok, events };
}

/** Begins the attempt of a module whose last claim was queued. It does nothing for any other. */
export function recordStart(
  state: CellState,
  module: ModuleRecord,
  agoMs: number,
  events: CellEvent[],
): void {
  if (!wasQueued(module)) return;
  const writable = editModule(state, module);
  writable.attempt = module.failures + 1;
  const startedAt = agoMs > 0 ? Math.floor(state.now - agoMs) : state.now;
  const latest = module.finishedAt || state.now;
  writable.startedAt = Math.min(latest, Math.max(readyAt(module), startedAt));
  if (module.phase === 'claimed') events.push(moduleEvent(state, module));
}
