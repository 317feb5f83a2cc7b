/**
 * The wire format of Raft messages. Each carries its cell, sender and recipient.
 *
 * This codec is hand-written for speed, unlike the codecs derived from `messages.ts`. Every commit
 * needs an Append and a reply per member, and a derived codec takes 20 to 67 % longer for these
 * messages.
 */
import type { CellId, MemberId, NodeId } from '../core/lib/ids.ts';
import type { RaftMessage } from '../core/raft/types.ts';
import { encodeMessage } from './encoding/message-bytes.ts';
import { nameToken } from './encoding/names.ts';
import { decodeEntries, encodeEntries } from './entry-codec.ts';
import { MESSAGE_BYTES_MAX } from './limits.ts';
import { decodeMessage, type Reader } from './encoding/reader.ts';

/**
 * CBOR options for Raft messages. Strings use the name cache, because they are all IDs. Floats
 * always use 64 bits, because they are all timestamps that need the precision.
 */
const namesOnly = { float64: true, typeEncoders: { string: nameToken } };

export interface RaftEnvelope {
  readonly cell: CellId;
  readonly from: MemberId;
  readonly to: MemberId;
  readonly message: RaftMessage;
}

const types = [
  'preVote',
  'preVoteReply',
  'vote',
  'voteReply',
  'append',
  'appendReply',
  'timeoutNow',
] as const;
const code = Object.fromEntries(types.map((type, index) => [type, index])) as Record<
  RaftMessage['type'],
  number
>;

/**
 * Strips the node IDs from the sender's and recipient's member IDs. The connection already
 * identifies both nodes, and their IDs would make up half of each heartbeat.
 */
export function withoutNodes(envelope: RaftEnvelope): RaftEnvelope {
  const { cell, from, to, message } = envelope;
  return { cell, from: diskOf(from), to: diskOf(to), message };
}

/**
 * Reverses `withoutNodes` for a message from `sender` to `receiver`. Full member IDs are left
 * unchanged.
 */
export function withNodes(envelope: RaftEnvelope, sender: NodeId, receiver: NodeId): RaftEnvelope {
  const { cell, from, to, message } = envelope;
  return { cell, from: onNode(sender, from), to: onNode(receiver, to), message };
}

function diskOf(member: MemberId): MemberId {
  return member.slice(member.lastIndexOf('/')) as MemberId;
}

function onNode(node: NodeId, member: MemberId): MemberId {
  return member.startsWith('/') ? (`${node}${member}` as MemberId) : member;
}

export function encodeRaft(envelope: RaftEnvelope): Uint8Array {
  const { cell, from, to, message } = envelope;
  return encodeMessage([code[message.type], cell, from, to, ...fields(message)], namesOnly);
}

function fields(message: RaftMessage): unknown[] {
  switch (message.type) {
    case 'preVote':
      return [message.term, message.lastIndex, message.lastTerm, message.lostLeader];
    case 'preVoteReply':
      return [message.term, message.requestTerm, message.granted];
    case 'vote':
      return [message.term, message.lastIndex, message.lastTerm, message.transfer];
    case 'voteReply':
      return [message.term, message.granted];
    case 'append': {
      const { term, prevIndex, prevTerm, entries, commit, sentAt, round } = message;
      return [
        term,
        prevIndex,
        prevTerm,
        entries.length === 0 ? null : encodeEntries(entries),
        commit,
        sentAt,
        round,
      ];
    }
    case 'appendReply':
      return [
        message.term,
        message.ok,
        message.index,
        message.hintTerm,
        message.sentAt,
        message.round,
      ];
    case 'timeoutNow':
      return [message.term, message.lastIndex, message.lastTerm];
  }
}

/** @throws SkeinError FRAME_INVALID */
export function decodeRaft(bytes: Uint8Array): RaftEnvelope {
  const reader = decodeMessage(bytes);
  const type = reader.oneOf(types);
  const cell = reader.string() as CellId;
  const from = reader.string() as MemberId;
  const to = reader.string() as MemberId;
  const message = readMessage(type, reader);
  reader.end();
  return { cell, from, to, message };
}

function readMessage(type: RaftMessage['type'], reader: Reader): RaftMessage {
  switch (type) {
    case 'preVote':
      return {
        type,
        term: reader.int(),
        lastIndex: reader.int(),
        lastTerm: reader.int(),
        lostLeader: reader.boolean(),
      };
    case 'preVoteReply':
      return { type, term: reader.int(), requestTerm: reader.int(), granted: reader.boolean() };
    case 'vote':
      return {
        type,
        term: reader.int(),
        lastIndex: reader.int(),
        lastTerm: reader.int(),
        transfer: reader.boolean(),
      };
    case 'voteReply':
      return { type, term: reader.int(), granted: reader.boolean() };
    case 'append': {
      const term = reader.int();
      const prevIndex = reader.int();
      const prevTerm = reader.int();
      const bytes = reader.bytesOrNull(MESSAGE_BYTES_MAX);
      const entries = bytes === null ? [] : decodeEntries(bytes);
      return {
        type,
        term,
        prevIndex,
        prevTerm,
        entries,
        commit: reader.int(),
        sentAt: reader.number(),
        round: reader.int(),
      };
    }
    case 'appendReply':
      return {
        type,
        term: reader.int(),
        ok: reader.boolean(),
        index: reader.int(),
        hintTerm: reader.int(),
        sentAt: reader.number(),
        round: reader.int(),
      };
    case 'timeoutNow':
      return { type, term: reader.int(), lastIndex: reader.int(), lastTerm: reader.int() };
  }
}
