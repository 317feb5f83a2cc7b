/** Logs the steps of an election at debug level, so that a slow failover can be explained. */
import { nodeOfMember, type MemberId, type NodeId, type Term } from '../../core/lib/ids.ts';
import type { RaftMessage, Role } from '../../core/raft/types.ts';
import type { RedialOutcome } from '../../ports/transport.ts';
import type { NodeContext } from '../context.ts';

type Logger = Pick<NodeContext, 'note' | 'nameOf'>;

const OUTCOMES: Readonly<Record<RedialOutcome, string>> = {
  connected: 'it is still running',
  rebooted: 'it has restarted',
  refused: 'its process is gone',
  unreachable: 'it does not respond',
};

export function logMemberLost(log: Logger, peer: NodeId): void {
  log.note('debug', 'member-disconnected', `lost the connection to ${log.nameOf(peer)}`, { peer });
}

export function logRedial(log: Logger, peer: NodeId, outcome: RedialOutcome): void {
  const text = `redialled ${log.nameOf(peer)}: ${OUTCOMES[outcome]}`;
  log.note('debug', 'member-redialled', text, { peer, outcome });
}

/** @param isSameLeader Whether only the term has changed. */
export function logRole(
  log: Logger,
  role: Role,
  term: Term,
  leader: MemberId | '',
  isSameLeader = false,
): void {
  const name = role === 'preCandidate' ? 'pre-candidate' : role;
  const whose = leader === '' ? ' without a leader' : ` of ${log.nameOf(nodeOfMember(leader))}`;
  const text = `${isSameLeader ? 'remains' : 'became'} ${name}${role === 'follower' ? whose : ''} in term ${term}`;
  log.note('debug', 'role-changed', text, { role, term });
}

/** Logs a received request for a vote or pre-vote, or a received reply to one. */
export function logReceived(log: Logger, peer: NodeId, message: RaftMessage): void {
  if (message.type === 'preVote' || message.type === 'vote') {
    const { type, term, lastIndex, lastTerm } = message;
    const kind = type === 'vote' ? 'vote' : 'pre-vote';
    const text = `${log.nameOf(peer)} requests a ${kind} for term ${term}`;
    log.note('debug', `${kind}-requested`, text, { peer, term, lastIndex, lastTerm });
  } else if (message.type === 'preVoteReply' || message.type === 'voteReply') {
    const { granted } = message;
    const kind = message.type === 'voteReply' ? 'vote' : 'pre-vote';
    const term = message.type === 'voteReply' ? message.term : message.requestTerm;
    const text = `${log.nameOf(peer)} ${granted ? 'granted' : 'refused'} its ${kind} for term ${term}`;
    log.note('debug', `${kind}-received`, text, { peer, term, granted });
  }
}
