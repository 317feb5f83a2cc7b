/** Reassembles a command whose output values are too large for one log entry. */
import { refuse, type Applied } from '../spec/reply.ts';
import type { Command } from '../spec/types.ts';
import { addPart, lastPartOf } from '../state/requests.ts';
import type { CellState } from '../state/state.ts';

type Divisible = Extract<Command, { type: 'results' | 'unpack' }>;

export function isDivisible(command: Command): command is Divisible {
  return command.type === 'results' || command.type === 'unpack';
}

/** Stores one part, and calls `apply` with the whole command after the last one. */
export function commandPart(
  state: CellState,
  { key, ...part }: Extract<Command, { type: 'commandPart' }>,
  apply: (command: Divisible) => Applied,
): Applied {
  const submit = { ...part, type: 'submitPart', requestKey: `command/${key}` } as const;
  const all = lastPartOf(state, submit);
  const added = addPart(state, submit);
  if (added !== 'whole') return { reply: added.reply, events: [] };
  const whole = all && state.hooks.decodeCommand?.(all);
  if (whole !== undefined && isDivisible(whole)) return apply(whole);
  const reply = refuse('REQUEST_INVALID', 'the parts of the command cannot be decoded');
  return { reply, events: [] };
}
