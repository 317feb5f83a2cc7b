/** Reassembles a command that is too large for one log entry. */
import type { CommandOf } from '../spec/commands.ts';
import { refuse, type Applied } from '../spec/reply.ts';
import type { Command } from '../spec/types.ts';
import { addPart, lastPartOf } from '../state/requests/requests.ts';
import type { CellState } from '../state/state.ts';

type Part = CommandOf<'commandPart'>;
const divisible = ['results', 'unpack', 'fire', 'backfillStep', 'revisions', 'build'] as const;
type Divisible = CommandOf<(typeof divisible)[number]>;

export function isDivisible(command: Command): command is Divisible {
  return divisible.some((type) => type === command.type);
}

function asSubmitPart({ key, ...part }: Part): CommandOf<'submitPart'> {
  return { ...part, type: 'submitPart', requestKey: `command/${key}` };
}

/** Returns the command that a part would complete, without changing the state. */
export function completedBy(state: CellState, part: Part): Command | undefined {
  const all = lastPartOf(state, asSubmitPart(part));
  return all && state.hooks.decodeCommand?.(all);
}

/** Stores one part, and calls `apply` with the whole command after the last one. */
export function commandPart(
  state: CellState,
  part: Part,
  apply: (command: Divisible) => Applied,
): Applied {
  const whole = completedBy(state, part);
  const added = addPart(state, asSubmitPart(part));
  if (added !== 'whole') return { reply: added.reply, events: [] };
  if (whole !== undefined && isDivisible(whole)) return apply(whole);
  const reply = refuse('REQUEST_INVALID', 'the parts of the command cannot be decoded');
  return { reply, events: [] };
}
