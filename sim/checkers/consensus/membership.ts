/**
 * Checks configuration changes (S9, S11). S10 is checked in quorums.ts.
 *
 * @invariant S9 At most one configuration is uncommitted, and none precedes the term's no-op. Final
 *   voter sets have 1, 3 or 5 members.
 * @invariant S11 A member never regresses, and never returns after its removal.
 */
import { membersOf } from '../../../src/core/raft/config.ts';
import {
  nodeOfMember,
  type CellId,
  type LogIndex,
  type MemberId,
  type NodeId,
  type Term,
} from '../../../src/core/lib/ids.ts';
import type { Config, Entry } from '../../../src/core/raft/types.ts';
import { commandIfReadable } from '../../../src/protocol/logged-command.ts';
import type { Checker, NodeView, ReplicaView, Report } from '../checker.ts';
import type { Conditions } from '../clocks.ts';
import type { ElectionChecker } from './election.ts';
import type { CellHistory, CommittedEntry, LogListener, Logs, LogTrack } from './logs.ts';
import { firstThatApplies } from '../exemptions.ts';

const SIZES: readonly number[] = [1, 3, 5];
/**
 * A member may be promoted to voter only if it was caught up at most this many election timeouts
 * ago. The value is one timeout plus slack for clock drift.
 */
const CAUGHT_UP_TIMEOUTS = 1.25;
const COMMITS_KEPT = 1000;

export class MembershipChecker implements Checker, LogListener {
  readonly #report: Report;
  readonly #elections: ElectionChecker;
  readonly #nodeOf: (id: NodeId) => NodeView | undefined;
  readonly #conditions: Conditions;
  /** Recent commit indexes of each cell, with the time at which they were reached. */
  readonly #commits = new Map<CellId, { readonly at: number; readonly index: LogIndex }[]>();
  readonly #removed = new Map<CellId, Set<MemberId>>();
  /** Durable term and log length of each member when its process last ended. */
  readonly #atCrash = new Map<
    string,
    {
      readonly term: Term;
      readonly lastIndex: LogIndex;
      readonly lastTerm: Term;
      readonly boot: number;
      /** Whether a fault has damaged the disk since. */
      isDamaged?: boolean;
    }
  >();
  /** Members whose disk a fault damaged. */
  readonly #lost = new Set<string>();
  changes = 0;

  constructor(
    report: Report,
    logs: Logs,
    elections: ElectionChecker,
    nodeOf: (id: NodeId) => NodeView | undefined,
    conditions: Conditions,
  ) {
    this.#report = report;
    this.#elections = elections;
    this.#nodeOf = nodeOf;
    this.#conditions = conditions;
    logs.listen(this);
  }

  appended(
    node: NodeView,
    replica: ReplicaView,
    track: LogTrack,
    entry: Entry,
    history: CellHistory,
  ): void {
    const { config } = entry;
    // Skip committed entries, which were checked when they were first appended. They appear here
    // again when a node restarts and loads its log.
    if (config === undefined || entry.kind !== 'config' || entry.index <= history.commitIndex)
      return;
    // S9: a log contains at most one uncommitted configuration.
    for (
      let index = Math.max(history.commitIndex, track.base) + 1;
      index < entry.index;
      index += 1
    ) {
      if (track.entry(index)?.config !== undefined)
        this.#report(
          'S9',
          `${node.name} has two uncommitted configurations, at indexes ${index} and ${entry.index}`,
        );
    }
    // S9: a leader appends no configuration before its term's no-op is committed. Only the leader
    // that appends the entry is checked.
    if (replica.raft.role !== 'leader' || replica.raft.term !== entry.term) return;
    this.#afterNoop(node, track, entry, history);
    this.#promotees(node, config, history, replica.state.closedFor !== '');
  }

  #afterNoop(node: NodeView, track: LogTrack, entry: Entry, history: CellHistory): void {
    for (let index = entry.index - 1; index > track.base; index -= 1) {
      const before = track.entry(index);
      if (before === undefined || before.term !== entry.term) break;
      // A renewed term has no no-op, and begins with an empty command instead.
      const isRenewal = track.entry(index - 1)?.term !== entry.term && isEmptyCommand(before);
      if ((before.kind === 'noop' || isRenewal) && index <= history.commitIndex) return;
    }
    if (
      track.base < history.commitIndex &&
      history.committedAt(track.base)?.entry.term === entry.term
    )
      return;
    this.#report(
      'S9',
      `${node.name} appended configuration ${entry.index} before the Noop of term ${entry.term} was committed`,
    );
  }

  /**
   * S9: a member becomes a voter only if it has synced everything that was committed one election
   * timeout earlier.
   */
  #promotees(node: NodeView, config: Config, history: CellHistory, isClosed: boolean): void {
    if (config.outgoing.length === 0) return;
    const { clocks, electionMs } = this.#conditions;
    const before = clocks.ago(node.id, CAUGHT_UP_TIMEOUTS * electionMs, this.#conditions.now());
    const wanted = this.#commits.get(history.cell)?.findLast(({ at }) => at <= before)?.index ?? 0;
    for (const member of config.voters) {
      if (config.outgoing.includes(member)) continue;
      const synced = this.#nodeOf(nodeOfMember(member))?.synced(history.cell);
      const held = synced?.member === member ? synced.lastIndex : 0;
      if (held < wanted)
        this.#report(
          'S9',
          `${node.name} promoted ${member} to voter although its disk holds only ${held} of the ${wanted} entries committed earlier`,
          firstThatApplies({
            'closed-cell': isClosed,
            'lost-disk': this.#lost.has(`${history.cell} ${member}`),
          }),
        );
    }
  }

  #remember(cell: CellId, index: LogIndex): void {
    const at = this.#conditions.now();
    const list = this.#commits.get(cell) ?? [];
    this.#commits.set(cell, list);
    if (list.at(-1)?.at === at) list.pop();
    list.push({ at, index });
    const old = list.findLastIndex(
      (item) => item.at <= at - CAUGHT_UP_TIMEOUTS * this.#conditions.electionMs,
    );
    if (old > COMMITS_KEPT) list.splice(0, old);
  }

  committed(
    _node: NodeView,
    _replica: ReplicaView,
    { entry }: CommittedEntry,
    history: CellHistory,
  ): void {
    this.#remember(history.cell, entry.index);
    const { config } = entry;
    if (config === undefined) return;
    if (entry.kind === 'config') this.changes += 1;
    if (config.outgoing.length > 0) return;
    // S9: a committed non-joint configuration has 1, 3 or 5 voters, including its proposer.
    if (!SIZES.includes(config.voters.length))
      this.#report(
        'S9',
        `configuration ${entry.index} has ${config.voters.length} voters; expected 1, 3 or 5`,
      );
    const proposer = this.#elections.leaderOf(history.cell, entry.term);
    if (proposer !== undefined && !config.voters.includes(proposer))
      this.#report(
        'S9',
        `configuration ${entry.index} was proposed by ${proposer}, which is not one of its voters`,
      );
    // S11: a removed member never returns.
    const removed = this.#removed.get(history.cell) ?? new Set();
    for (const member of membersOf(config))
      if (removed.has(member))
        this.#report(
          'S11',
          `configuration ${entry.index} contains ${member}, which was removed earlier`,
        );
    for (const member of removed)
      if (!config.removed.includes(member))
        this.#report('S11', `configuration ${entry.index} no longer lists ${member} as removed`);
    this.#removed.set(history.cell, new Set([...removed, ...config.removed]));
  }

  /**
   * S11: a member's durable term and log survive a restart. This records them for the comparison in
   * `stepped`.
   */
  crashed(node: NodeView): void {
    const { replica } = node;
    if (replica === undefined) return;
    const synced = node.synced(replica.cell);
    if (synced.member !== replica.self || synced.cell !== replica.cell) return;
    this.#atCrash.set(`${replica.cell} ${replica.self}`, {
      term: synced.hard.term,
      lastIndex: synced.lastIndex,
      lastTerm: synced.termAt(synced.lastIndex),
      boot: node.boot,
    });
  }

  diskLost(cell: CellId, member: MemberId): void {
    const before = this.#atCrash.get(`${cell} ${member}`);
    if (before !== undefined) before.isDamaged = true;
    this.#lost.add(`${cell} ${member}`);
  }

  stepped(node: NodeView): void {
    const { replica } = node;
    if (replica === undefined || this.#atCrash.size === 0) return;
    const key = `${replica.cell} ${replica.self}`;
    const before = this.#atCrash.get(key);
    if (before === undefined || before.boot === node.boot) return;
    this.#atCrash.delete(key);
    const exemption = before.isDamaged === true ? 'lost-disk' : undefined;
    if (replica.raft.term < before.term)
      this.#report(
        'S11',
        `${replica.self} restarted in term ${replica.raft.term} although it had synced term ${before.term}`,
        exemption,
      );
    const { lastIndex } = replica.raft;
    const lastTerm = replica.raft.entry(lastIndex)?.term ?? replica.raft.snapshot.term;
    // A log can get shorter only if a later leader overwrote its tail.
    if (
      lastTerm < before.lastTerm ||
      (lastTerm === before.lastTerm && lastIndex < before.lastIndex)
    ) {
      this.#report(
        'S11',
        `${replica.self} restarted with a log up to entry ${lastIndex} of term ${lastTerm} although it had synced entry ${before.lastIndex} of term ${before.lastTerm}`,
        exemption,
      );
    }
  }
}

function isEmptyCommand(entry: Entry): boolean {
  const command = entry.kind === 'command' ? commandIfReadable(entry) : undefined;
  return command?.type === 'retire' && command.runs.length === 0;
}
