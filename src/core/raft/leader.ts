/** The leader's log handling: taking office, appending entries and advancing the commit index. */
import type { LogIndex, MemberId } from '../lib/ids.ts';
import { mutant } from '../lib/mutants.ts';
import { isJoint, membersOf } from './config.ts';
import { entryBytes } from './limits.ts';
import { Progress } from './progress.ts';
import { quorumReached } from './quorum.ts';
import type { Core, LeaderState } from './state.ts';
import type { Config, Entry, EntryKind } from './types.ts';

const NO_DATA = new Uint8Array(0);

/** Transitions from candidate to leader and appends the Noop entry of the new term. */
export function becomeLeader(core: Core): void {
  const { lastIndex } = core.log;
  const leading: LeaderState = {
    role: 'leader',
    since: core.now,
    noopIndex: mutant(core, 'noop-skipped') ? core.commitIndex : lastIndex + 1,
    termSequence: 0,
    progress: new Map(),
    round: 0,
    heartbeatAt: core.now + core.timing.heartbeatMs,
    reads: [],
    readRound: 0,
    askVoters: false,
    transfer: undefined,
    transferEndedAt: -Infinity,
    uncommittedBytes: 0,
  };
  for (let index = core.commitIndex + 1; index <= lastIndex; index += 1)
    leading.uncommittedBytes += entryBytes(core.log.entry(index)!);
  core.state = leading;
  core.leader = core.self;
  core.electionAt = Infinity;
  core.lostLeaderAt = -Infinity;
  core.heldPreVotes.clear();
  followMembers(core, leading);
  if (!mutant(core, 'noop-skipped')) appendEntries(core, leading, 'noop', [NO_DATA]);
  else leading.askVoters = true;
}

/**
 * Begins a new term without an election (rule 14 in src/core/raft/README.md). No other member can
 * lead or commit, so pending entries and reads stay valid. The term begins with a command, because
 * members of every version take a no-op for an election.
 */
export function onRenewTerm(core: Core, command: Uint8Array): void {
  const leading = core.state;
  if (leading.role !== 'leader' || !core.soleVoter) return;
  core.setHard(core.term + 1 + Math.floor(core.random() * core.skippedTermsMax), core.self);
  leading.termSequence = core.outbox.nextSequence;
  appendEntries(core, leading, 'command', [command]);
}

/**
 * Keeps one `Progress` record per member that receives the log. A removed member keeps its record
 * for up to one election timeout, so that it receives the configuration that removes it. Otherwise
 * it would still consider itself a voter and campaign forever.
 */
function followMembers(core: Core, leading: LeaderState): void {
  const members = new Set(membersOf(core.config));
  members.delete(core.self);
  for (const progress of leading.progress.values()) {
    if (!members.has(progress.member))
      progress.leaves ??= { index: core.log.configIndex, until: core.now + core.timing.electionMs };
  }
  for (const member of members) {
    const known = leading.progress.get(member);
    if (known === undefined || known.leaves !== undefined)
      leading.progress.set(member, new Progress(member, core.log.lastIndex + 1));
  }
}

/**
 * Stops replicating to removed members once they have learned of their removal or their deadline
 * has passed.
 */
export function dropRemovedMembers(core: Core, leading: LeaderState): void {
  for (const { member, leaves, matchIndex, sentCommit } of leading.progress.values()) {
    if (leaves === undefined) continue;
    const knows = matchIndex >= leaves.index && sentCommit >= leaves.index;
    if (knows || core.now >= leaves.until) leading.progress.delete(member);
  }
}

/**
 * Appends entries to the leader's log. They are sent to the followers at the end of the current
 * `Raft.step` call.
 */
export function appendEntries(
  core: Core,
  leading: LeaderState,
  kind: EntryKind,
  data: readonly Uint8Array[],
  config?: Config,
): void {
  let index = core.log.lastIndex;
  const entries: Entry[] = data.map((bytes) => {
    index += 1;
    return { index, term: core.term, kind, data: bytes, ...(config !== undefined && { config }) };
  });
  for (const entry of entries) leading.uncommittedBytes += entryBytes(entry);
  core.log.append(entries);
  core.outbox.append(entries);
}

/** Appends a configuration, which takes effect immediately, before it is committed. */
export function appendConfig(core: Core, leading: LeaderState, config: Config): void {
  appendEntries(core, leading, 'config', [NO_DATA], config);
  followMembers(core, leading);
}

/**
 * Returns the last synced index of the leader's own log. Unsynced entries do not count towards a
 * quorum.
 */
export function ownMatchIndex(core: Core): LogIndex {
  return mutant(core, 'leader-counts-unsynced') ? core.log.lastIndex : core.outbox.durableIndex;
}

/**
 * Advances the commit index. Only entries of the current term are committed by counting replicas;
 * earlier ones are committed implicitly (rule 6 in src/core/raft/README.md).
 */
export function maybeCommit(core: Core, leading: LeaderState): void {
  const config = mutant(core, 'single-majority-in-joint')
    ? { voters: core.config.voters, outgoing: [] }
    : core.config;
  const matchOf = (member: MemberId): LogIndex =>
    member === core.self ? ownMatchIndex(core) : (leading.progress.get(member)?.matchIndex ?? 0);
  const reached = quorumReached(config, matchOf);
  if (reached <= core.commitIndex || reached > core.log.lastIndex) return;
  if (core.log.termAt(reached) !== core.term && !mutant(core, 'commit-old-term')) return;
  for (let index = core.commitIndex + 1; index <= reached; index += 1)
    leading.uncommittedBytes -= entryBytes(core.log.entry(index)!);
  core.setCommit(reached);
}

/**
 * Ends joint consensus by appending the final configuration, once the joint configuration and this
 * term's no-op are committed. A leader that is not in the new voter set must transfer leadership
 * instead (invariant S9).
 */
export function maybeFinishJoint(core: Core, leading: LeaderState): void {
  const { config } = core;
  if (
    !isJoint(config) ||
    core.log.configIndex > core.commitIndex ||
    core.commitIndex < leading.noopIndex
  )
    return;
  if (leading.transfer !== undefined || mutant(core, 'joint-not-finished')) return;
  if (!config.voters.includes(core.self) && !mutant(core, 'final-by-outsider')) return;
  appendConfig(core, leading, { ...config, outgoing: [] });
}
