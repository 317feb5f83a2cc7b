/**
 * Checks liveness after the last fault. The "core" is a healthy majority of the nodes; the other
 * nodes may stay broken. Each time limit is extended by the time needed to detect broken
 * connections and redial.
 *
 * @invariant L1 A leader is elected within three election timeouts and 1 s after the faults end.
 * @invariant L2 Accepted runs end.
 * @invariant L3 The modules of dead sessions are claimed again.
 * @invariant L4 Dead voters are replaced, and returning members rejoin.
 * @invariant L6 All replicas reach the same index and hash.
 * @invariant L9 A submission to any live node is answered.
 */
import { isRunFinal } from '../../src/core/cell/state/state.ts';
import { nodeOfMember, type MemberId, type SessionId } from '../../src/core/lib/ids.ts';
import type { Cluster } from '../cluster.ts';
import type { Core } from '../runner/core-heal.ts';
import { countStationary } from '../runner/formation.ts';
import type { SimNode } from '../sim-node.ts';
import type { Workload } from '../workload/workload.ts';
import { firstThatApplies } from './exemptions.ts';

/** Time allowed for all accepted runs to end, however large the backlog. */
const ALL_DONE_MS = 900_000;
/** Time allowed from the end of the last run until every worker has stopped its executions. */
const IDLE_MS = 20_000;
/** Time allowed without progress. It exceeds any execution, retry delay or session expiry. */
const STANDSTILL_MS = 45_000;
const VOTERS_RETURN_MS = 30_000;
const DEAD_VOTER_MS = 60_000;
const ANSWER_MS = 5000;

export class LivenessChecker {
  readonly #cluster: Cluster;
  readonly #core: Core;
  readonly #workload: Workload;
  /**
   * The healthy majority plus the slow nodes. Slow nodes make poor leaders and voters, but the
   * cluster cannot treat them as dead.
   */
  readonly #alive: readonly SimNode[];
  /**
   * Factor applied to all time limits, because they are measured on the slowest clock among the
   * healthy nodes.
   */
  readonly #pace: number;
  /**
   * Whether `#leaderStays` was conclusive: the leader was a healthy node and the membership did not
   * change during the check.
   */
  #stayed = false;
  /** Time until both sides of a healed link have noticed and redialled. */
  readonly #settleMs: number;

  constructor(cluster: Cluster, core: Core, workload: Workload) {
    this.#cluster = cluster;
    this.#core = core;
    this.#workload = workload;
    const { dialTimeoutMs, dialBackoffMaxMs, delayMinMs, delayJitterMs } = cluster.network.options;
    this.#alive = [
      ...core.nodes,
      ...[...core.broken].filter(([, how]) => how === 'slow').map(([node]) => node),
    ];
    this.#pace = 1 / Math.min(...core.nodes.map(({ clock }) => clock.rate));
    this.#settleMs = dialTimeoutMs + 1.5 * dialBackoffMaxMs + 40 * (delayMinMs + delayJitterMs);
  }

  /**
   * Runs the cluster until all liveness conditions hold, or reports a violation.
   * @returns The virtual ms taken.
   */
  check(): number {
    const { kernel } = this.#cluster;
    const start = kernel.now;
    if (
      this.#leaderAppears() &&
      this.#deadSessionsEnd() &&
      this.#leaderStays() &&
      this.#everythingEnds() &&
      this.#workersRest() &&
      this.#votersReturn(start) &&
      (this.#stayed || this.#leaderStays()) &&
      this.#everybodyAnswers()
    )
      this.#replicasAgree();
    return kernel.now - start;
  }

  leader(): SimNode | undefined {
    const leader = this.#cluster.leader(this.#alive);
    return leader?.replica?.cell === this.#core.cell ? leader : undefined;
  }

  /**
   * L1, first half: within three election timeouts plus 1 s, a leader has committed its Noop and is
   * in contact with a quorum. No voter has a higher term, which would depose it once they connect.
   */
  #leaderAppears(): boolean {
    const bound = this.#settleMs + this.#pace * (3 * this.#cluster.init.timing.electionMs + 1000);
    const done = (): boolean => {
      const leader = this.leader()?.replica;
      return leader?.mayPlan() === true && !this.#isOutranked(leader);
    };
    return (
      this.#cluster.runUntil(done, bound) ||
      this.#fail('L1', `no leader with a quorum after ${Math.round(bound)} ms`)
    );
  }

  /**
   * L3: claims of dead sessions are reassigned within 1.5 session TTLs plus three election
   * timeouts. A long fence timeout lengthens the TTL.
   */
  #deadSessionsEnd(): boolean {
    const { sessionTtlMs, electionMs } = this.#cluster.init.timing;
    const ttlMs = Math.max(sessionTtlMs, 1.25 * this.#cluster.longestFenceMs);
    const bound = this.#settleMs + this.#pace * (1.5 * ttlMs + 3 * electionMs);
    const silent = new Set(
      [...this.#core.broken]
        .filter(([, how]) => how !== 'deaf' && how !== 'slow')
        .map(([node]) => node.id),
    );
    const held = (): string[] =>
      [...(this.leader()?.replica?.state.sessions.values() ?? [])]
        .filter(({ nodeId }) => silent.has(nodeId))
        .map(({ name }) => name);
    return (
      this.#cluster.runUntil(() => this.leader() !== undefined && held().length === 0, bound, 50) ||
      this.#fail(
        'L3',
        `sessions of dead nodes are still open after ${Math.round(bound)} ms: ${held().join()}`,
      )
    );
  }

  #isOutranked({ cell, config, raft }: NonNullable<SimNode['replica']>): boolean {
    return this.#core.nodes.some(
      ({ replica }) =>
        replica?.cell === cell &&
        config.voters.includes(replica.self) &&
        replica.raft.term > raft.term,
    );
  }

  /**
   * L1, second half: the leader keeps its role for ten election timeouts. The check is inconclusive
   * if the leader transfers leadership voluntarily or is a slow node. That happens in over half of
   * all checks, and the check is then repeated once the voters are restored.
   */
  #leaderStays(): boolean {
    const { electionMs } = this.#cluster.init.timing;
    const before = this.leader();
    const term = before?.replica?.raft.term;
    const role = before?.runtime?.host.leader;
    const members = this.#cluster.checkers.membership.changes;
    this.#cluster.run(10 * electionMs);
    const now = this.leader();
    const moved = this.#cluster.checkers.membership.changes !== members;
    const promised = before !== undefined && this.#core.nodes.includes(before);
    this.#stayed = promised && !moved;
    // The only voter renews its term when a member returns. Stepping down would end the role.
    const hasKeptRole = role !== undefined && now?.runtime?.host.leader === role;
    if (hasKeptRole || (now === before && now?.replica?.raft.term === term))
      return this.#cluster.violation === undefined;
    const message = `${before?.name} led term ${term} but lost leadership within 10 election timeouts`;
    const exemption = firstThatApplies({ 'membership-change': moved, 'slow-leader': !promised });
    if (exemption === undefined) return this.#fail('L1', message);
    this.#cluster.report('L1', message, exemption);
    return this.#cluster.violation === undefined;
  }

  /** L2 and L9: every request is answered, every accepted run ends. */
  #everythingEnds(): boolean {
    const cluster = this.#cluster;
    const done = (): boolean => {
      const state = this.leader()?.replica?.state;
      if (state !== undefined) this.#workload.resumeAll(state, this.#core.nodes);
      return this.#workload.open === 0 && this.#liveRuns().length === 0;
    };
    const deadline = cluster.kernel.now + ALL_DONE_MS;
    let progress = -1;
    while (!done()) {
      const { claims, httpWorkers } = cluster.checkers;
      const now = claims.results + httpWorkers.timedOut + this.#workload.answered;
      if (now === progress || cluster.kernel.now > deadline)
        return this.#fail(
          'L2',
          `no module or request completed for ${STANDSTILL_MS} ms: ${this.pending()}`,
        );
      progress = now;
      if (!cluster.runUntil(done, STANDSTILL_MS, 100) && cluster.violation !== undefined)
        return false;
    }
    return true;
  }

  /** L2: no node keeps executing modules after all runs have ended. */
  #workersRest(): boolean {
    const busy = (): SimNode[] =>
      this.#core.nodes.filter((node) => node.incarnation?.executor.running().length !== 0);
    return (
      this.#cluster.runUntil(() => busy().length === 0, IDLE_MS, 100) ||
      this.#fail(
        'L2',
        `all runs have ended, but modules are still running on ${busy()
          .map(({ name }) => name)
          .join()}`,
      )
    );
  }

  /**
   * L4: within 30 s the cell has as many voters as its live members allow, and within 60 s no voter
   * is dead. Both limits count from `start`, so most of the time has already been spent waiting for
   * the runs to end.
   */
  #votersReturn(start: number): boolean {
    const { kernel } = this.#cluster;
    const alive = new Set(this.#alive.map(({ id }) => id));
    const voters = (): readonly MemberId[] => this.leader()?.replica?.config.voters ?? [];
    const living = (): number =>
      voters().filter((member) => alive.has(nodeOfMember(member))).length;
    const wanted = [5, 3].find((size) => size <= countStationary(this.#core.nodes)) ?? 1;
    const within = (ms: number): number =>
      Math.max(0, start + this.#settleMs + this.#pace * ms - kernel.now);
    const describe = (): string =>
      `${voters().map(nodeOfMember).join()}, of which ${living()} are alive`;
    if (!this.#cluster.runUntil(() => living() >= wanted, within(VOTERS_RETURN_MS), 100))
      return this.#fail(
        'L4',
        `expected ${wanted} live voters after ${VOTERS_RETURN_MS} ms, but the voters are ${describe()}`,
      );
    const done = (): boolean => living() >= wanted && living() === voters().length;
    return (
      this.#cluster.runUntil(done, within(DEAD_VOTER_MS), 100) ||
      this.#fail('L4', `a dead node is still a voter after ${DEAD_VOTER_MS} ms: ${describe()}`)
    );
  }

  /** L9: a Submit to any live node is answered within 5 s. */
  #everybodyAnswers(): boolean {
    const asked = this.#core.nodes.map((node) => ({ node, answered: this.#workload.probe(node) }));
    const silent = (): SimNode[] =>
      asked.filter(({ answered }) => !answered()).map(({ node }) => node);
    const done = this.#cluster.runUntil(() => silent().length === 0, ANSWER_MS, 20);
    return (
      (done ||
        this.#fail(
          'L9',
          `a Submit to ${silent()
            .map(({ name }) => name)
            .join()} was not answered within ${ANSWER_MS} ms`,
        )) &&
      this.#everythingEnds() &&
      this.#workersRest()
    );
  }

  /** L6: all replicas of the core reach the same index. (S15 compares their states.) */
  #replicasAgree(): boolean {
    const replicas = (): number[] => this.#members().map((node) => node.replica?.appliedIndex ?? 0);
    const done = (): boolean => this.leader() !== undefined && new Set(replicas()).size <= 1;
    return (
      this.#cluster.runUntil(done, 10_000, 10) ||
      this.#fail(
        'L6',
        `the replicas have applied different indexes: ${this.#members()
          .map((node) => `${node.name}=${node.replica?.appliedIndex}`)
          .join(' ')}`,
      )
    );
  }

  /**
   * Returns the healthy nodes that are voters or standbys. In a large cluster, a node that was down
   * may have been replaced and no longer receives the log.
   */
  #members(): SimNode[] {
    const { voters = [], standbys = [] } = this.leader()?.replica?.config ?? {};
    const seats = new Set([...voters, ...standbys]);
    return this.#core.nodes.filter(({ replica }) => replica && seats.has(replica.self));
  }

  #liveRuns(): string[] {
    const state = this.leader()?.replica?.state;
    if (state === undefined) return ['unknown (no leader)'];
    const runs = [...state.runs.values()].filter((run) => !isRunFinal(run.phase));
    const stored = Array.from(state.backlog.jobs.from(), ({ number }) => `stored job ${number}`);
    return [...runs.map((run) => run.shortId), ...stored];
  }

  /** Describes the pending requests, runs and nodes, for a violation message. */
  pending(): string {
    const leader = this.leader();
    const lines = [
      `${this.#workload.open} unanswered requests, live runs: ${this.#liveRuns().slice(0, 10).join() || 'none'}`,
    ];
    lines.push(
      `leader ${leader?.name ?? 'none'}; ${this.#core.nodes.map((node) => this.#describe(node)).join('; ')}`,
    );
    const state = leader?.replica?.state;
    if (state === undefined) return lines.join('. ');
    const soft = new Map(
      [...(leader?.runtime?.host.leader?.sessions.all() ?? [])].map((session) => [
        session.id,
        session,
      ]),
    );
    const waits = (id: SessionId): string => {
      const { awaitingCopies, fetching } = soft.get(id) ?? {
        awaitingCopies: new Set(),
        fetching: new Set(),
      };
      return `${awaitingCopies.size > 0 ? `, ${awaitingCopies.size} waiting for output replication` : ''}${fetching.size > 0 ? `, ${fetching.size} waiting for inputs` : ''}`;
    };
    lines.push(
      `sessions ${[...state.sessions.values()].map((session) => `${session.name}(${session.claims.size} claims${waits(session.id)})`).join(' ')}`,
    );
    for (const run of state.runs.values()) {
      if (isRunFinal(run.phase)) continue;
      lines.push(
        `run ${run.shortId}: ${run.modules.map((module) => `${module.index}=${module.phase}${module.session === 0 ? '' : `@${module.session}`}${module.note === '' ? '' : ` (${module.note})`}`).join(' ')}`,
      );
      if (lines.length > 8) break;
    }
    return lines.join('. ');
  }

  #describe(node: SimNode): string {
    const { replica, runtime } = node;
    if (replica === undefined) return `${node.name} ${node.state} ${runtime?.phase} without log`;
    const { raft } = replica;
    return `${node.name} ${runtime?.phase} ${raft.role} term ${raft.term} log ${raft.lastIndex} commit ${raft.commitIndex} voters ${raft.config.voters.map((member) => member.slice(0, 6)).join('+')}${raft.config.outgoing.length > 0 ? ' joint' : ''}`;
  }

  #fail(invariant: string, message: string): boolean {
    if (this.#cluster.violation === undefined)
      this.#cluster.report(invariant, `${message}. ${invariant === 'L2' ? '' : this.pending()}`);
    return false;
  }
}
