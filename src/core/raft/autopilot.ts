/**
 * Decides the leader's next membership change as a pure function of its view of the cluster. It
 * proposes at most one step. The Raft core refuses steps that are not yet legal, and the caller
 * retries later. See src/core/raft/README.md.
 *
 *   stable live members   1   2             3–4   5 or more
 *   voters                1   1 + standby   3     5, plus up to 2 standbys
 *
 * Roaming members are not counted, and vote only while there is no other member.
 */
import type { LogIndex, MemberId, NodeId } from '../lib/ids.ts';
import { isJoint, sameMembers } from './config.ts';
import { REMOVED_MAX, STANDBYS_MAX, SPARE_STANDBYS } from './limits.ts';
import { majorityOf } from './quorum.ts';
import type { Config, FollowerProgress } from './types.ts';

/** The leader's view of a member, from beacons and sessions. */
export interface AutopilotMember {
  readonly member: MemberId;
  readonly node: NodeId;
  readonly alive: boolean;
  /** How long the member has been continuously alive. */
  readonly stableMs: number;
  /** False for a node that must not store the log or cannot read it. */
  readonly voteAllowed: boolean;
  /** Whether the node often leaves the network. */
  readonly roaming?: boolean;
  /** The host that the member runs on. Voters are spread over different hosts where possible. */
  readonly host: string;
  /** How often the member has recently disappeared and returned. */
  readonly flaps: number;
  readonly uptimeMs: number;
}

export interface AutopilotOptions {
  readonly electionMs: number;
  /**
   * A voter is replaced once it has been unreachable for this long. Its replacement must have been
   * continuously alive for the same time.
   */
  readonly voterDeadMs: number;
  /** A member that has been unreachable for this long is evicted permanently. */
  readonly memberForgottenMs: number;
}

export interface AutopilotInput {
  readonly self: MemberId;
  readonly config: Config;
  readonly lastIndex: LogIndex;
  readonly progress: readonly FollowerProgress[];
  /** All candidates for membership, with at most one live member per node. */
  readonly members: readonly AutopilotMember[];
  /**
   * For each unreachable member of the current or an earlier configuration, how long it has been
   * unreachable.
   */
  readonly deadMs: ReadonlyMap<MemberId, number>;
  /** Members that have requested to leave. */
  readonly leaving: ReadonlySet<MemberId>;
  /**
   * Members for which Raft raised an alarm, because their disks appear to be rolled back or cloned.
   */
  readonly alarmed: ReadonlySet<MemberId>;
  /** The node that should vote while there is only one voter. */
  readonly preferred?: NodeId | '';
  readonly now: number;
  readonly options: AutopilotOptions;
}

export type AutopilotStep =
  | {
      readonly type: 'change';
      readonly voters: readonly MemberId[];
      readonly standbys: readonly MemberId[];
      readonly removed: readonly MemberId[];
      readonly why: string;
    }
  | { readonly type: 'transfer'; readonly target: MemberId; readonly why: string };

export function targetVoters(liveMembers: number): 1 | 3 | 5 {
  if (liveMembers >= 5) return 5;
  return liveMembers >= 3 ? 3 : 1;
}

/**
 * Returns the leader's next step, or undefined if the configuration is as desired or cannot be
 * changed yet.
 */
export function nextMembershipStep(input: AutopilotInput): AutopilotStep | undefined {
  const view = new View(input);
  if (isJoint(input.config))
    return input.config.voters.includes(input.self) ? undefined : handOver(view);
  const choice = view.losesVote(input.self)
    ? votersWithoutLeader(view)
    : (returnedVote(view) ?? nextVoters(view));
  const standbys = chooseStandbys(view, choice.voters);
  const removed = chooseRemoved(view, choice.voters, standbys);
  const { config } = input;
  const sameVoters = sameMembers(config.voters, choice.voters);
  if (!sameVoters && !(view.hasLiveMajority(config.voters) && view.hasLiveMajority(choice.voters)))
    return undefined;
  if (
    sameVoters &&
    sameMembers(config.standbys, standbys) &&
    removed.length === config.removed.length
  )
    return undefined;
  const why = sameVoters ? describeStandbys(config, standbys, removed) : choice.why;
  return { type: 'change', voters: choice.voters, standbys, removed, why };
}

/** Whether a follower has had the whole log within the last election timeout. */
export function isCaughtUp(
  progress: FollowerProgress | undefined,
  { now, lastIndex, options }: AutopilotInput,
): boolean {
  if (progress === undefined || progress.receivesSnapshot) return false;
  const since = now - options.electionMs;
  return (
    progress.lastAckedSentAt >= since &&
    (progress.matchIndex >= lastIndex || progress.caughtUpAt >= since)
  );
}

interface VoterChoice {
  readonly voters: readonly MemberId[];
  readonly why: string;
}

/** Wraps the input with lookups and predicates about members. */
class View {
  readonly input: AutopilotInput;
  readonly #members: ReadonlyMap<MemberId, AutopilotMember>;
  readonly #progress: ReadonlyMap<MemberId, FollowerProgress>;
  /** Whether the leader or an eligible member is not roaming. */
  readonly #hasStationary: boolean;

  constructor(input: AutopilotInput) {
    this.input = input;
    this.#members = new Map(input.members.map((item) => [item.member, item]));
    this.#progress = new Map(input.progress.map((item) => [item.member, item]));
    this.#hasStationary =
      !this.isRoaming(input.self) ||
      input.members.some(({ member }) => !this.isRoaming(member) && this.isEligible(member));
  }

  member(id: MemberId): AutopilotMember | undefined {
    return this.#members.get(id);
  }

  progress(id: MemberId): FollowerProgress | undefined {
    return this.#progress.get(id);
  }

  isAlive(id: MemberId): boolean {
    return id === this.input.self || (this.#members.get(id)?.alive ?? false);
  }

  deadMs(id: MemberId): number {
    return this.isAlive(id) ? 0 : (this.input.deadMs.get(id) ?? 0);
  }

  /**
   * Whether the member must be removed because it is leaving, is not allowed to vote, or has an
   * untrusted disk.
   */
  mustGo(id: MemberId): boolean {
    return (
      this.input.leaving.has(id) ||
      this.input.alarmed.has(id) ||
      this.#members.get(id)?.voteAllowed === false
    );
  }

  isRoaming(id: MemberId): boolean {
    return this.#members.get(id)?.roaming === true;
  }

  /** Whether the member must not vote. A roaming member may still be a standby. */
  losesVote(id: MemberId): boolean {
    return this.mustGo(id) || (this.#hasStationary && this.isRoaming(id));
  }

  /** Whether the member may become a voter now. */
  mayVote(id: MemberId): boolean {
    return this.isEligible(id) && !this.losesVote(id);
  }

  /** Whether the member may become a standby now. */
  isEligible(id: MemberId): boolean {
    return this.isAlive(id) && !this.mustGo(id) && !this.input.config.removed.includes(id);
  }

  /**
   * Whether a voter keeps its vote. A briefly unreachable voter keeps it, because it may return
   * before a replacement is ready.
   */
  keepsVote(id: MemberId): boolean {
    return this.staysMember(id) && !this.losesVote(id);
  }

  staysMember(id: MemberId): boolean {
    return !this.mustGo(id) && this.deadMs(id) < this.input.options.voterDeadMs;
  }

  isCaughtUp(id: MemberId): boolean {
    return isCaughtUp(this.#progress.get(id), this.input);
  }

  promotable(): MemberId[] {
    return this.input.config.standbys.filter((id) => this.mayVote(id) && this.isCaughtUp(id));
  }

  hasLiveMajority(voters: readonly MemberId[]): boolean {
    return voters.filter((id) => this.isAlive(id)).length >= majorityOf(voters.length);
  }

  /**
   * Picks the best `count` candidates. It prefers live members, then hosts that no member of
   * `taken` uses, then fewer recent disconnects, longer uptime and lower ID. Each pick counts as
   * taken for the next, so the result is spread over hosts.
   */
  pick(candidates: readonly MemberId[], count: number, taken: readonly MemberId[]): MemberId[] {
    const left = [...candidates];
    const picked: MemberId[] = [];
    const hosts = new Set(taken.map((id) => this.#members.get(id)?.host ?? id));
    while (picked.length < count && left.length > 0) {
      left.sort((a, b) => this.#compare(a, b, hosts));
      const best = left.shift()!;
      picked.push(best);
      hosts.add(this.#members.get(best)?.host ?? best);
    }
    return picked;
  }

  #compare(a: MemberId, b: MemberId, hosts: ReadonlySet<string>): number {
    const dead = Number(!this.isAlive(a)) - Number(!this.isAlive(b));
    if (dead !== 0) return dead;
    const left = this.#members.get(a);
    const right = this.#members.get(b);
    const sameHost = Number(hosts.has(left?.host ?? a)) - Number(hosts.has(right?.host ?? b));
    if (sameHost !== 0) return sameHost;
    const flaps = (left?.flaps ?? 0) - (right?.flaps ?? 0);
    if (flaps !== 0) return flaps;
    const uptime = (right?.uptimeMs ?? 0) - (left?.uptimeMs ?? 0);
    if (uptime !== 0) return uptime;
    return a < b ? -1 : 1;
  }
}

/**
 * Transfers leadership during joint consensus if the leader is not in the new voter set. If every
 * live voter also wants to leave, one of them is chosen anyway, because only a new leader can
 * complete the change.
 */
function handOver(view: View): AutopilotStep | undefined {
  const { config, self } = view.input;
  const alive = config.voters.filter((id) => view.isAlive(id));
  const staying = alive.filter((id) => !view.mustGo(id));
  const candidates = staying.length > 0 ? staying : alive;
  const caughtUp = candidates.filter((id) => view.isCaughtUp(id));
  const [target] = view.pick(caughtUp.length > 0 ? caughtUp : candidates, 1, []);
  return target === undefined
    ? undefined
    : { type: 'transfer', target, why: `${self} is not among the next voters` };
}

/**
 * Returns the largest allowed voter count (5, 3 or 1) that exceeds neither `wanted` nor
 * `available`, or 0 if there is none.
 */
function fillable(wanted: number, available: number): number {
  return [5, 3, 1].find((size) => size <= wanted && size <= available) ?? 0;
}

/**
 * Chooses the new voters when the leader is leaving or roaming. It and unreachable voters are
 * left out. One of the new voters becomes the leader during joint consensus.
 */
function votersWithoutLeader(view: View): VoterChoice {
  const { config, self } = view.input;
  const stay = config.voters.filter((id) => id !== self && view.mayVote(id));
  const promotable = view.promotable();
  const live = countLive(view);
  const size = fillable(targetVoters(live), stay.length + promotable.length);
  // No member can take over yet. Keep the voters and let the others catch up as standbys.
  if (size === 0) return { voters: config.voters, why: '' };
  const kept = view.pick(stay, size, []);
  const voters = [...kept, ...view.pick(promotable, size - kept.length, kept)];
  return { voters, why: `leader ${self} is ${view.mustGo(self) ? 'leaving' : 'roaming'}` };
}

/** Gives the only vote to the preferred node, once that node has caught up as a standby. */
function returnedVote(view: View): VoterChoice | undefined {
  const { config, preferred = '' } = view.input;
  if (preferred === '' || config.voters.length > 1 || targetVoters(countLive(view)) > 1)
    return undefined;
  const member = view.promotable().find((id) => view.member(id)?.node === preferred);
  if (member === undefined) return undefined;
  return {
    voters: [member],
    why: `returning the vote to ${member}, which led before the takeover`,
  };
}

/**
 * Counts the members from which the target number of voters is derived: voters that keep their
 * vote, plus all members that are eligible to become voters.
 */
function countLive(view: View): number {
  const { config, members, self } = view.input;
  const counted = new Set(
    members.filter((item) => view.mayVote(item.member)).map((item) => item.member),
  );
  for (const id of config.voters) if (view.keepsVote(id)) counted.add(id);
  if (view.losesVote(self)) counted.delete(self);
  else counted.add(self);
  return counted.size;
}

function nextVoters(view: View): VoterChoice {
  const { config, self, options } = view.input;
  const target = targetVoters(countLive(view));
  const stay = config.voters.filter((id) => id === self || view.keepsVote(id));
  const promotable = view.promotable();
  const gone = config.voters.filter((id) => !stay.includes(id));
  if (gone.length === 0) {
    const size = fillable(target, stay.length + promotable.length);
    if (size <= stay.length) return { voters: config.voters, why: '' };
    return {
      voters: [...stay, ...view.pick(promotable, size - stay.length, stay)],
      why: `growing from ${stay.length} to ${size} voters`,
    };
  }
  const asked = gone.some((id) => view.losesVote(id));
  // An unreachable voter is replaced only by a member that has been alive for `voterDeadMs`. A
  // voter that leaves deliberately is replaced without that delay.
  const substitutes = asked
    ? promotable
    : promotable.filter((id) => (view.member(id)?.stableMs ?? 0) >= options.voterDeadMs);
  const size = fillable(target, stay.length + substitutes.length);
  // Keep an unreachable voter until its replacement has caught up. Keeping it does no harm.
  if (!asked && size < target) return { voters: config.voters, why: '' };
  const kept = [
    self,
    ...view.pick(
      stay.filter((id) => id !== self),
      size - 1,
      [self],
    ),
  ];
  const voters = [...kept, ...view.pick(substitutes, size - kept.length, kept)];
  return {
    voters,
    why: `removing ${asked ? 'departing' : 'dead'} ${gone.length === 1 ? 'voter' : 'voters'} ${gone.join(', ')}`,
  };
}

/**
 * Chooses the standbys. Current standbys are preferred, to avoid needless changes, then demoted
 * voters, then other members. Roaming members get only the places that remain.
 */
function chooseStandbys(view: View, voters: readonly MemberId[]): MemberId[] {
  const { config, members } = view.input;
  const live = countLive(view);
  const missing = Math.max(0, targetVoters(live) - voters.length);
  const wanted = Math.min(missing + SPARE_STANDBYS, STANDBYS_MAX);
  const free = (id: MemberId): boolean => !voters.includes(id);
  // A standby keeps its role while it is only briefly unreachable, just as a voter does.
  const present = config.standbys.filter(
    (id) => free(id) && view.staysMember(id) && !config.removed.includes(id),
  );
  const demoted = config.voters.filter((id) => free(id) && view.isEligible(id));
  const others = members
    .map((item) => item.member)
    .filter(
      (id) => free(id) && view.isEligible(id) && !present.includes(id) && !demoted.includes(id),
    );
  const standbys: MemberId[] = [];
  for (const roaming of [false, true])
    for (const group of [present, demoted, others]) {
      const candidates = group.filter((id) => view.isRoaming(id) === roaming);
      standbys.push(...view.pick(candidates, wanted - standbys.length, [...voters, ...standbys]));
    }
  return standbys;
}

/**
 * Chooses the members to evict permanently: those that have been unreachable for too long and those
 * with an untrusted disk. A member that merely leaves may rejoin.
 */
function chooseRemoved(
  view: View,
  voters: readonly MemberId[],
  standbys: readonly MemberId[],
): MemberId[] {
  const { config, alarmed, deadMs, options } = view.input;
  const forgotten = [...deadMs.keys()].filter((id) => view.deadMs(id) >= options.memberForgottenMs);
  const evicted = [...new Set([...alarmed, ...forgotten])].filter(
    (id) => !config.removed.includes(id) && !voters.includes(id) && !standbys.includes(id),
  );
  return [...config.removed, ...evicted.sort()].slice(
    0,
    Math.max(REMOVED_MAX, config.removed.length),
  );
}

function describeStandbys(
  config: Config,
  standbys: readonly MemberId[],
  removed: readonly MemberId[],
): string {
  const joins = standbys
    .filter((id) => !config.standbys.includes(id))
    .map((id) => `adding standby ${id}`);
  const leaves = config.standbys
    .filter((id) => !standbys.includes(id))
    .map((id) => `removing standby ${id}`);
  const evicted = removed.slice(config.removed.length).map((id) => `evicting ${id}`);
  return [...joins, ...leaves, ...evicted].join(', ');
}
