/**
 * Makes resent commands harmless. A command with a write id is applied once; a second copy changes
 * nothing and gets the reply of the first. The field `recognisedBy` in `spec/commands.ts` says how a
 * copy of any other command is recognised.
 *
 * The stored replies include error messages, which are therefore part of snapshots and of the state
 * hash. They are only returned and never interpreted.
 */
import { mutant } from '../../../lib/mutants.ts';
import { EncodedReader, type EncodedValue } from '../../../lib/encoded-value.ts';
import { WRITES_MAX } from '../../spec/limits.ts';
import { recordCodecOf } from '../../spec/encoding/record-encoding.ts';
import { replyShape, type Applied, type Reply } from '../../spec/reply.ts';
import type { CellState, Writes } from '../state.ts';
import type { Command } from '../../spec/types.ts';

const replyPlain = recordCodecOf(replyShape, 'reply');

export function writeIdOf(command: Command): string | undefined {
  return 'write' in command ? command.write : undefined;
}

export function applyOnce(state: CellState, command: Command, apply: () => Applied): Applied {
  const write = writeIdOf(command);
  if (write === undefined) return apply();
  const reply = state.writes.get(write);
  if (reply !== undefined && !mutant(state.hooks, 'resent-write-applied'))
    return { reply, events: [] };
  const applied = apply();
  rememberWrites(state, [[write, applied.reply]]);
  if (isClientWrite(command)) state.sharedRevision = state.appliedIndex;
  return applied;
}

/**
 * Whether a command comes from a client. After a merge, a client may resend its command to the
 * merge target.
 */
function isClientWrite({ type }: Command): boolean {
  return type !== 'sessionOpen' && type !== 'move' && type !== 'rival';
}

export function rememberWrites(state: CellState, more: Iterable<readonly [string, Reply]>): void {
  const { writes } = state;
  for (const [write, reply] of more) if (!writes.has(write)) writes.set(write, reply);
  for (const write of writes.keys()) {
    if (writes.size <= WRITES_MAX) return;
    writes.delete(write);
  }
}

export function encodeWrites(writes: Writes): EncodedValue[] {
  return Array.from(writes, ([write, reply]) => [write, ...replyPlain.fields(reply)]);
}

/** @throws SkeinError LOG_DAMAGED */
export function readWrites(list: readonly EncodedValue[]): Writes {
  return new Map(
    list.map((item) => {
      const reader = new EncodedReader(item, 'write');
      const entry = [reader.text(), replyPlain.read(reader)] as const;
      reader.end();
      return entry;
    }),
  );
}
