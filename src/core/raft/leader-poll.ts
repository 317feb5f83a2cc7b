/**
 * Decides from the reports of some voters that no other node is leading the cell. Leases rely on it
 * during an election. See src/runtime/fencing/DESIGN.md.
 */
import type { LogIndex, MemberId, Term } from '../lib/ids.ts';
import { quorumVote } from './quorum.ts';
import type { Config } from './types.ts';

/** What a member has on its disk, and so has or could have told a leader. */
export interface VoterReport extends Pick<Config, 'voters' | 'outgoing'> {
  readonly member: MemberId;
  readonly term: Term;
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  /** The last term in which the member won an election since it started, or 0. */
  readonly ledTerm: Term;
}

/**
 * Whether every leader outside `reports` has either been deposed, or had not committed an entry when
 * the reports were requested.
 *
 * The newest log in a quorum has all committed entries, so no leader of a later term than its last
 * entry had committed one. The leader of that term is deposed if a quorum is in a later term. If it
 * is among the reports, or a later winner is, then all earlier leaders are deposed too.
 */
export function excludesOtherLeaders(reports: readonly VoterReport[]): boolean {
  const [newest] = reports.toSorted((a, b) => b.lastTerm - a.lastTerm || b.lastIndex - a.lastIndex);
  if (newest === undefined || newest.voters.length === 0) return false;
  const isQuorum = (some: readonly VoterReport[]): boolean =>
    quorumVote(newest, (voter) => some.some(({ member }) => member === voter)) === 'won';
  const hasWinner = reports.some(({ ledTerm }) => ledTerm >= newest.lastTerm);
  return isQuorum(hasWinner ? reports : reports.filter(({ term }) => term > newest.lastTerm));
}
