/**
 * Identifier types: plain strings and numbers, branded so that the compiler rejects one kind where
 * another is expected.
 *
 * A string needs a cast to become an identifier. The brand on numbers is optional, so arithmetic,
 * literals and decoders need no cast, but a term is still rejected where an index is expected.
 */

/** A libp2p peer ID as a string. It is stable for a given host and data directory. */
export type NodeId = string & { readonly brand: 'NodeId' };
/**
 * A Raft member ID, `nodeId/storageId`, which identifies one disk of one node. A wiped disk is a
 * new member. See src/runtime/storage/DESIGN.md.
 */
export type MemberId = string & { readonly brand: 'MemberId' };
/** A random 128-bit cell ID as 32 hex digits, assigned by the cell's `genesis` entry. */
export type CellId = string & { readonly brand: 'CellId' };
/** A run ID of the form `<short>-<cellId>`, where `short` is unique within the cell. */
export type RunId = string & { readonly brand: 'RunId' };
/** Content identifier of a blob (CIDv1, base32). */
export type Cid = string & { readonly brand: 'Cid' };

/** A Raft term, starting at 1. */
export type Term = number & { readonly brand?: 'Term' };
/** A position in the log, starting at 1 (the `genesis` entry). */
export type LogIndex = number & { readonly brand?: 'LogIndex' };
/** A session ID: the log index of the `sessionOpen` entry that opened the session. */
export type SessionId = number & { readonly brand?: 'SessionId' };
/** A run's number within its cell: see src/core/cell/batches/DESIGN.md. */
export type RunNumber = number & { readonly brand?: 'RunNumber' };
/**
 * A fencing token, computed as `claimBatchIndex * CLAIMS_PER_BATCH_MAX + position`. It strictly
 * increases per module and is a safe integer up to log index 2^41.
 */
export type Fence = number & { readonly brand?: 'Fence' };

/** The maximum number of claims in one `claimBatch` entry. */
export const CLAIMS_PER_BATCH_MAX = 4096;

export function nodeId(text: string): NodeId {
  return text as NodeId;
}

export function cellId(text: string): CellId {
  return text as CellId;
}

export function memberId(node: NodeId, storageId: string): MemberId {
  return `${node}/${storageId}` as MemberId;
}

export function nodeOfMember(member: MemberId): NodeId {
  return member.slice(0, member.lastIndexOf('/')) as NodeId;
}

/** Equivalent to `nodeOfMember(member) === node`, without allocating a string. */
export function isMemberOf(member: MemberId, node: NodeId): boolean {
  return member.lastIndexOf('/') === node.length && member.startsWith(node);
}

/** Returns the ID of the session opened by the `sessionOpen` entry at this index. */
export function sessionOfEntry(index: LogIndex): SessionId {
  return index as number;
}

export function fenceOf(claimBatchIndex: LogIndex, position: number): Fence {
  return claimBatchIndex * CLAIMS_PER_BATCH_MAX + position;
}
