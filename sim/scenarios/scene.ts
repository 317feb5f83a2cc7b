/** The test bed for scenarios. It extends `Stage` with more helpers and with assertions. */
import { findRun } from '../../src/core/cell/state/accessors.ts';
import type { MemberId, RunId } from '../../src/core/lib/ids.ts';
import { isRunFinal, type RunRecord } from '../../src/core/cell/state/state.ts';

import type { Invariant } from '../checkers/checker.ts';
import type { Broken } from '../runner/core-heal.ts';
import type { ExecutionRecord } from '../ledger.ts';
import { PIPELINE_MIX } from '../workload/pipelines.ts';
import type { SimNode } from '../sim-node.ts';
import { ScriptEnded, Stage } from '../runner/stage.ts';
import { CLIENT_ACTIVITY, Workload } from '../workload/workload.ts';

/** The workload of `clients()`: small runs of all kinds, with occasional reads and cancels. */
const CLIENTS = {
  submitEveryMs: 300,
  cancelRate: 0.05,
  answerTimeoutMs: 1000,
  runsMax: 10_000,
  pipelines: { ...PIPELINE_MIX, modulesMax: 4, durationMeanMs: 50, hangRate: 0, tightRate: 0 },
  curiosity: { ...CLIENT_ACTIVITY, readEveryMs: 500 },
};
const BOOT_MS = 100;

export class Scene extends Stage {
  // ── Assertions ─────────────────────────────────────────────────────────────────────────────────

  /**
   * Asserts that `holds` is true.
   * @param invariant The invariant to report, which determines the exit code.
   * @param message Describes the failure.
   */
  demand(invariant: Invariant, holds: boolean, message: string | (() => string)): void {
    if (!holds) this.cluster.report(invariant, typeof message === 'string' ? message : message());
    if (this.cluster.violation !== undefined) throw new ScriptEnded();
  }

  /**
   * Asserts that `done` becomes true within `ms`.
   * @param message Describes the failure.
   */
  demandWithin(
    invariant: Invariant,
    ms: number,
    done: () => boolean,
    message: string | (() => string),
  ): void {
    const came = this.cluster.runUntil(done, ms, 1);
    this.demand(invariant, came, message);
  }

  /** Runs for `ms` and asserts that `happens` never becomes true. */
  demandNever(
    invariant: Invariant,
    ms: number,
    happens: () => boolean,
    message: string | (() => string),
  ): void {
    const came = this.cluster.runUntil(happens, ms, 1);
    this.demand(invariant, !came, message);
  }

  /**
   * Reports a script that cannot continue as a liveness violation. In a correct cluster, every
   * condition that a scenario waits for must occur.
   */
  protected override stuck(what: string): never {
    this.cluster.report('L1', what);
    throw new ScriptEnded();
  }

  /**
   * The final checks of most scenarios: all nodes except the `broken` ones make progress and reach
   * the same state, every run has ended, no acknowledged run is lost, and the client history is
   * linearizable.
   */
  demandAllIsWell(workload: Workload, broken: ReadonlyMap<SimNode, Broken> = new Map()): void {
    this.demandProgress(broken, workload);
    const { checkers } = this.cluster;
    const members = this.cluster
      .up()
      .filter((node) => !broken.has(node) && node.runtime?.host.isMember === true);
    const [first] = members;
    if (first?.replica === undefined) return this.demand('L6', false, 'no healthy node has a log');
    checkers.states.compareAll(members);
    checkers.requests.finish(members);
    workload.lookAtAll(first.replica.state);
    workload.checkHistory();
    this.demand(
      'L2',
      [...first.replica.state.runs.values()].every((run) => isRunFinal(run.phase)),
      'a run is still in progress after the final checks',
    );
  }

  /** Asserts that from now on this member sends no votes and no acknowledgements. */
  demandSilence(member: MemberId, why: string): void {
    this.cluster.checkers.watch({
      raftSent: (node, { from, message }) => {
        if (from === member)
          this.cluster.report(
            'S11',
            `${node.name} sent a ${message.type} message as member ${member} although ${why}`,
          );
      },
    });
  }

  // ── Nodes ──────────────────────────────────────────────────────────────────────────────────────

  /** Waits for a leader that is in contact with a quorum, and returns it. */
  newLeader(among: readonly SimNode[] = this.cluster.nodes): SimNode {
    const leads = (): SimNode | undefined => {
      const node = this.cluster.leader(among);
      return node?.replica?.mayPlan() === true ? node : undefined;
    };
    this.until(
      `a leader among ${among.map(({ name }) => name).join(' ')}`,
      () => leads() !== undefined,
      20_000,
      1,
    );
    return leads() as SimNode;
  }

  /** Returns the voters of a three-voter cell, leader first. */
  three(): readonly [SimNode, SimNode, SimNode] {
    return this.#voters() as unknown as readonly [SimNode, SimNode, SimNode];
  }

  /** Returns the voters of a five-voter cell, leader first. */
  five(): readonly [SimNode, SimNode, SimNode, SimNode, SimNode] {
    return this.#voters() as unknown as readonly [SimNode, SimNode, SimNode, SimNode, SimNode];
  }

  #voters(): SimNode[] {
    const leader = this.newLeader();
    const others = this.replica(leader)
      .config.voters.map((member) => this.nodeOf(member))
      .filter((node) => node !== leader);
    return [leader, ...others];
  }

  members(...nodes: readonly SimNode[]): MemberId[] {
    return nodes.map((node) => this.member(node));
  }

  /**
   * Starts clients that submit, cancel, retry and read on all nodes. Their history is checked at
   * the end (S23).
   */
  clients(): Workload {
    const workload = new Workload(this.cluster, CLIENTS, this.cluster.random.fork('clients'));
    workload.start();
    this.run(1000);
    return workload;
  }

  // ── Runs ───────────────────────────────────────────────────────────────────────────────────────

  /** Returns the run of this request key from the given node's replica. */
  runOf(key: string, node: SimNode = this.leader): RunRecord | undefined {
    const runId = this.runIdOf(key);
    const state = node.replica?.state;
    return runId === undefined || state === undefined ? undefined : findRun(state, runId);
  }

  /** Returns the run ID that the client received for this request key. */
  runIdOf(key: string): RunId | undefined {
    return this.cluster.checkers.requests.promised.get(key);
  }

  /**
   * Follows a run's events on a node from its current state.
   * @returns A function that reports whether the success event has arrived.
   */
  follow(key: string, node: SimNode): () => boolean {
    const { process, runtime } = node.incarnation!;
    const { runId, number } = this.runOf(key, node)!;
    let hasEnded = false;
    process.run(() =>
      runtime.followers.follow({ runId, number, cell: runtime.cell }, 0, (events) => {
        hasEnded ||= events.some(({ type, phase }) => type === 'run' && phase === 'succeeded');
      }),
    );
    return () => hasEnded;
  }

  /** Asserts that this node takes over and leads its own cell. */
  demandTakeover(second: SimNode): void {
    this.demandWithin(
      'L3',
      20_000,
      () => second.runtime?.phase === 'member' && second.replica?.leads === true,
      () => `${second.name} did not take over`,
    );
  }

  /** Sends a write to a node in a minority, and asserts that the node founds a cell for it. */
  demandCell(node: SimNode): void {
    this.writeTo(node);
    this.demandTakeover(node);
  }

  /** Asserts that the run succeeds within `withinMs`, and returns it. */
  demandSuccess(key: string, withinMs: number): RunRecord {
    const run = (): RunRecord | undefined => {
      const leader = this.cluster.leader();
      return leader === undefined ? undefined : this.runOf(key, leader);
    };
    this.demandWithin(
      'L2',
      withinMs,
      () => run()?.phase === 'succeeded',
      () =>
        `the run of request ${key} is ${run()?.phase ?? 'unknown'} after ${withinMs} ms; its modules are: ${run()
          ?.modules.map(({ phase }) => phase)
          .join(' ')}`,
    );
    return run() as RunRecord;
  }

  /** Returns all executions of this request's run so far, ordered by start time. */
  executionsOf(key: string): ExecutionRecord[] {
    const runId = this.runIdOf(key);
    return [...this.cluster.ledger.records()]
      .filter((record) => record.runId === runId)
      .toSorted((a, b) => a.startedAt - b.startedAt);
  }

  // ── Faults ─────────────────────────────────────────────────────────────────────────────────────

  healAll(): void {
    this.cluster.line('world', 'healed: everything');
    this.cluster.network.healAll();
  }

  /** Partitions `these` from `those` in both directions. */
  split(these: readonly SimNode[], those: readonly SimNode[] = this.others(...these)): void {
    for (const node of these) this.cut(node, ...those);
  }

  blackout(nodes: readonly SimNode[] = this.cluster.nodes): void {
    for (const node of nodes) this.crash(node, 'power');
  }

  /**
   * Makes a node leave without finishing its executions, like a second SIGTERM.
   * @returns A function that reports whether the node has exited.
   */
  leave(node: SimNode): () => boolean {
    this.cluster.leaveNode(node, true);
    return () => node.state === 'down';
  }

  /** Starts the stopped nodes one after another, with short random delays. */
  bootAll(nodes: readonly SimNode[] = this.cluster.nodes, apartMs = BOOT_MS): void {
    for (const node of nodes) {
      if (node.state !== 'down') continue;
      this.boot(node);
      this.pause(apartMs);
    }
  }
}
