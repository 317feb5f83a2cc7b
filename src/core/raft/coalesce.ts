/**
 * Drops messages that a later message to the same member makes redundant. This is safe because Raft
 * tolerates message loss.
 */
import { APPEND_BYTES_MAX, APPEND_ENTRIES_MAX, entryBytes } from './limits.ts';
import type { Entry, RaftMessage } from './types.ts';

/**
 * Removes redundant messages from a batch for one member, given in send order. An empty Append is
 * dropped if a later Append of the same term follows, because the later one also serves as a
 * heartbeat and carries the commit index. An acknowledgement is dropped if a later one covers at
 * least as much. Contiguous Appends are joined.
 */
export function coalesce(messages: readonly RaftMessage[]): RaftMessage[] {
  if (messages.length < 2) return [...messages];
  const kept: RaftMessage[] = [];
  let append: RaftMessage | undefined;
  let reply: RaftMessage | undefined;
  for (let position = messages.length - 1; position >= 0; position -= 1) {
    const message = messages[position]!;
    if (message.type === 'append') {
      if (
        append?.type === 'append' &&
        append.term === message.term &&
        append.round > message.round &&
        message.entries.length === 0
      )
        continue;
      append = message;
    } else if (message.type === 'appendReply') {
      if (reply?.type === 'appendReply' && coversReply(reply, message)) continue;
      reply = message;
    }
    kept.push(message);
  }
  return joinAppends(kept.toReversed());
}

type Append = Extract<RaftMessage, { readonly type: 'append' }>;

/**
 * Joins contiguous Appends, up to the size limits of one Append. A joined Append takes `prevIndex`
 * from the first message, and `round` and the commit index from the last.
 */
function joinAppends(messages: RaftMessage[]): RaftMessage[] {
  if (messages.length < 2) return messages;
  const joined: RaftMessage[] = [];
  let bytesOfLast = 0;
  for (const message of messages) {
    const last = joined.at(-1);
    const bytes = message.type === 'append' ? bytesOf(message.entries) : 0;
    if (
      last?.type === 'append' &&
      message.type === 'append' &&
      continues(last, message) &&
      last.entries.length + message.entries.length <= APPEND_ENTRIES_MAX &&
      bytesOfLast + bytes <= APPEND_BYTES_MAX
    ) {
      const { prevIndex, prevTerm } = last;
      const entries = [...last.entries, ...message.entries];
      joined[joined.length - 1] = { ...message, prevIndex, prevTerm, entries };
      bytesOfLast += bytes;
    } else {
      joined.push(message);
      bytesOfLast = bytes;
    }
  }
  return joined;
}

function continues(earlier: Append, later: Append): boolean {
  return (
    later.term === earlier.term &&
    later.round > earlier.round &&
    later.prevIndex === earlier.prevIndex + earlier.entries.length
  );
}

function bytesOf(entries: readonly Entry[]): number {
  return entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
}

type AppendReply = Extract<RaftMessage, { readonly type: 'appendReply' }>;

function coversReply(later: AppendReply, earlier: AppendReply): boolean {
  return (
    later.ok &&
    earlier.ok &&
    later.term === earlier.term &&
    later.index >= earlier.index &&
    later.round >= earlier.round &&
    later.sentAt >= earlier.sentAt
  );
}
