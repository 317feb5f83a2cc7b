/**
 * Runs one simulation: form a cell, inject faults, heal a majority and leave the rest broken,
 * require progress, and run the final checks.
 *
 * @invariant L5 Nodes that can reach each other form one cell with a full set of voters.
 */
import { ownTools } from '../../src/core/cell/spec/builtin-tools.ts';
import { isFinal, isRunFinal } from '../../src/core/cell/state/state.ts';
import { separateClusterPaths } from '../faults/cell-faults.ts';
import type { ExemptionCounts } from '../checkers/exemptions.ts';
import { LivenessChecker } from '../checkers/liveness.ts';
import { demandRepair } from '../checkers/files/repair.ts';
import { EveryNodeChecker } from '../checkers/scheduling/every-node.ts';
import { healAndCheckMerge } from '../checkers/final-merge.ts';
import { Cluster, type Violation } from '../cluster.ts';
import { FORMATION_MS, isFormed } from './formation.ts';
import { coreIsMajority, healCore, mainHistory } from './core-heal.ts';
import { FaultInjector } from '../faults/injector.ts';
import { attendToLosses } from '../faults/node-losses.ts';
import { Restores } from '../faults/restores.ts';
import type { HistoryVerdict } from '../history/check-history.ts';
import { WIRED } from '../ports/network-options.ts';
import { DRIFT_MAX } from '../faults/faults.ts';
import { drawOptions, type SimArguments, type SimOptions } from './options.ts';
import type { SimNode } from '../sim-node.ts';
import { DISK_LABEL } from '../workload/every-node.ts';
import { drawNodeGpus } from '../workload/gpus.ts';
import { Notifying } from '../workload/notifying.ts';
import { Triggering } from '../workload/triggering.ts';
import { Workload } from '../workload/workload.ts';
import { randomSleeping } from '../workload/sleeping.ts';
import { playUnattended } from '../workload/unattended/mishaps.ts';
import { changeFenceTimeouts } from '../workload/fence-timeouts.ts';
import { LEVEL_MIN } from '../../src/core/cell/spec/level.ts';

/**
 * A fault phase of this length is enough for every enabled fault to happen. Disk losses take the
 * longest, because they are delayed until the cell can lose a disk and keep its quorum.
 */
const ALL_FAULTS_MS = 45_000;

/**
 * Extra time allowed before unneeded blobs must be gone. A blob that is being copied counts as
 * needed until the copy is abandoned, which takes a minute if its holder stops responding.
 */
const TIDY_MS = 60_000;

export interface SimFigures {
  readonly virtualMs: number;
  readonly wallMs: number;
  readonly events: number;
  readonly messages: number;
  readonly bytes: number;
  readonly elections: number;
  /** The number of times that the members compared their states. */
  readonly comparisons: number;
  readonly configChanges: number;
  readonly snapshotMessages: number;
  readonly runs: number;
  readonly claims: number;
  readonly claimsAgain: number;
  /** Numbers of claims that were granted ahead, and of those that ended without a start. */
  readonly claimsAhead: number;
  readonly unstarted: number;
  /** Number of results that were reused instead of executing the module. */
  readonly reused: number;
  /** Number of results of `foreach` items. */
  readonly items: number;
  readonly reruns: number;
  readonly executions: number;
  readonly results: number;
  readonly retries: number;
  /** Numbers of results of HTTP workers that were recorded, and that were refused as stale. */
  readonly workerResults: number;
  readonly staleResults: number;
  /**
   * `filed` counts results with files, `sentBack` those rejected for too few copies, and
   * `invalidated` modules rebuilt after losing their files.
   */
  readonly filed: number;
  readonly sentBack: number;
  /** Number of claims that released their resources while their outputs were replicated. */
  readonly freed: number;
  readonly invalidated: number;
  /** Number of executions that resumed from a checkpoint. */
  readonly wentOn: number;
  /** Number of blobs deleted by sweeps. */
  readonly swept: number;
  readonly clientPauses: number;
  /**
   * Client operations checked for S23. `unknownOutcomes` counts those without a reply, and
   * `undecided` is 1 if the check gave up.
   */
  readonly operations: number;
  readonly unknownOutcomes: number;
  readonly undecided: number;
  readonly faults: Readonly<Record<string, number>>;
  readonly exemptions: ExemptionCounts;
  /**
   * Number of cells with a log on some disk after the fault phase. Liveness is checked only if
   * there is one.
   */
  readonly cells: number;
  /**
   * 1 if a membership change just before the liveness phase left the healthy nodes without a
   * quorum, otherwise 0.
   */
  readonly cornered: number;
  /** Virtual ms from healing a majority of the nodes until all work has ended. */
  readonly recoveryMs: number;
}

export interface SimResult {
  readonly options: SimOptions;
  readonly violation: Violation | undefined;
  readonly figures: SimFigures;
  readonly hash: string;
  /** The last trace lines, oldest first. */
  readonly lastLines: readonly string[];
}

export function simulate(args: SimArguments): SimResult {
  const options = drawOptions(args);
  const started = performance.now();
  const simulation = new Simulation(args, options);
  simulation.run();
  return simulation.result(performance.now() - started);
}

export class Simulation {
  readonly #options: SimOptions;
  readonly #cluster: Cluster;
  readonly #injector: FaultInjector;
  readonly #restores: Restores | undefined;
  readonly #workload: Workload;
  readonly #notifying: Notifying;
  readonly #sleeping: ReturnType<typeof randomSleeping>;
  #recoveryMs = 0;
  #core: readonly SimNode[] = [];
  #cells = 1;
  /** Number of cells that were bootstrapped while the cluster formed. */
  #cellsFormed = 0;
  #cornered = false;
  #history: HistoryVerdict | undefined;
  #mishaps: Readonly<Record<string, number>> = {};

  constructor(args: SimArguments, options: SimOptions) {
    const { seed, nodes, timing, slots, storage, blobRetentionMs, faults, workload } = options;
    const { print, mutants, fullMeshNodesMax } = args;
    this.#options = options;
    this.#cluster = new Cluster({
      seed,
      nodes,
      timing,
      slots,
      storage,
      network: { ...WIRED, delayMinMs: faults.network.delayMinMs },
      diskMeanMs: faults.diskMeanMs,
      takeover: options.parting?.takeover ?? (options.unattended === undefined ? 'never' : 'two'),
      ...(blobRetentionMs === undefined ? {} : { blobRetentionMs }),
      ...(fullMeshNodesMax === undefined ? {} : { fullMeshNodesMax }),
      ...(mutants === undefined ? {} : { mutants }),
      ...(print === undefined ? {} : { print }),
    });
    if (faults.upgradeEveryMs > 0) for (const node of this.#cluster.nodes) node.level = LEVEL_MIN;
    if (workload.gpus !== undefined) {
      const random = this.#cluster.random.fork('devices');
      for (const node of this.#cluster.nodes) node.capabilities = drawNodeGpus(random, slots);
    }
    if (workload.storedJobs !== undefined)
      for (const node of this.#cluster.nodes)
        node.capabilities = { ...node.capabilities, tools: ownTools };
    if (workload.everyNode === true) this.#prepareEveryNode();
    const { extras } = options.parting ?? {};
    if (extras?.isRoaming === true) {
      const laptop = this.#cluster.nodes[extras.laptop]!;
      laptop.capabilities = { ...laptop.capabilities, roaming: true };
    }
    if (extras !== undefined && extras.restoreEveryMs > 0)
      this.#restores = new Restores(this.#cluster, extras);
    this.#injector = new FaultInjector(this.#cluster, faults, this.#cluster.random.fork('faults'));
    this.#workload = new Workload(this.#cluster, workload, this.#cluster.random.fork('workload'));
    this.#notifying = new Notifying(this.#cluster, this.#cluster.random.fork('notifying'));
    this.#sleeping = randomSleeping(this.#cluster, this.#cluster.random.fork('sleeping'));
    this.#workload.adapt = (spec) => this.#notifying.withReceiver(spec);
  }

  #prepareEveryNode(): void {
    const cluster = this.#cluster;
    const random = cluster.random.fork('labels');
    for (const node of cluster.nodes.filter(() => random.chance(0.6))) {
      const labels = { ...node.capabilities.labels, [DISK_LABEL]: '' };
      node.capabilities = { ...node.capabilities, labels };
    }
    cluster.checkers.watch(new EveryNodeChecker((...violation) => cluster.report(...violation)));
  }

  /** The cluster, for inspection after the simulation or between its phases. */
  get cluster(): Cluster {
    return this.#cluster;
  }

  run(): void {
    if (!this.#form()) return;
    const { unattended, faultMs } = this.#options;
    if (unattended !== undefined) {
      this.#mishaps = playUnattended(this.#cluster, unattended, faultMs);
      return;
    }
    this.#workload.start();
    this.#notifying.start();
    this.#sleeping.start();
    this.#safety();
    if (this.#cluster.violation !== undefined) return;
    this.#calm();
    if (this.#cluster.violation !== undefined) return;
    // Replies from independent sides of a partition are not linearizable, so S23 is not checked.
    if (this.#options.parting !== undefined) {
      attendToLosses(this.#cluster);
      this.#recoveryMs = healAndCheckMerge(this.#cluster, this.#workload);
      this.#notifying.finish(
        this.#cluster.nodes.every(({ lostMembers }) => lostMembers.size === 0),
      );
      return;
    }
    this.#liveness();
    if (this.#cluster.violation === undefined && this.#cells === 1 && !this.#cornered)
      this.#final();
    if (this.#cluster.violation === undefined) this.#history = this.#workload.checkHistory();
    if (this.#cells === 1 && !this.#cornered)
      this.#notifying.finish(this.#cluster.newCells === this.#cellsFormed);
  }

  #form(): boolean {
    const cluster = this.#cluster;
    const random = cluster.random.fork('formation');
    const early = cluster.nodes.slice(0, cluster.nodes.length - this.#options.faults.lateNodes);
    const { parting } = this.#options;
    const split = early.length - (parting?.strangers ?? 0);
    const groups = [early.slice(0, split), early.slice(split)].filter(({ length }) => length > 0);
    if (parting !== undefined)
      for (const [from, to] of separateClusterPaths(cluster, parting))
        cluster.network.cut(from, to);
    const areFormed = (): boolean => groups.every((group) => isFormed(cluster, group));
    for (const node of early)
      cluster.kernel.after(random.between(0, 2000), undefined, () => cluster.bootNode(node));
    return (
      cluster.runUntil(areFormed, FORMATION_MS, 100) ||
      this.#fail(
        'L5',
        `the nodes did not form one cell within ${FORMATION_MS} ms: ${early.map((node) => `${node.name} ${node.runtime?.phase} ${node.runtime?.cell.slice(0, 8)}`).join(', ')}`,
      )
    );
  }

  #safety(): void {
    const cluster = this.#cluster;
    const { faults, faultMs } = this.#options;
    this.#cellsFormed = cluster.newCells;
    cluster.line('world', 'faults begin');
    cluster.network.options = faults.network;
    const triggering = new Triggering(cluster, this.#options.workload.awkwardRate);
    triggering.start();
    this.#injector.start(faultMs, this.#options.parting, this.#restores);
    changeFenceTimeouts(cluster, faultMs);
    cluster.run(faultMs);
    triggering.stop(this.#options.parting !== undefined);
    this.#injector.stop();
    this.#workload.stop();
    this.#notifying.stop();
    this.#sleeping.stop();
    if (cluster.violation === undefined) this.#faultsFired();
  }

  /** Reports enabled faults that never happened, since they would test nothing. */
  #faultsFired(): void {
    const { faults, faultMs } = this.#options;
    const { network } = faults;
    const counted = this.#faultFigures();
    const expect = (kind: string, expected: number): void => {
      if (expected >= 20 && counted[kind] === 0)
        this.#fail(
          'faults',
          `${kind} should have happened about ${Math.round(expected)} times and never did`,
        );
    };
    const frames = network.nastyChannels.includes('raft')
      ? this.#cluster.network.figures.frames / 10
      : 0;
    expect('lost', frames * network.lossRate);
    expect('duplicated', frames * network.duplicateRate);
    expect('reordered', frames * network.reorderRate);
    expect('resets', this.#cluster.network.figures.frames * network.resetRate);
    expect('stalls', this.#cluster.network.figures.frames * network.stallRate);
    expect('clogs', this.#cluster.network.figures.frames * network.clogRate);
    // With `--parting` all nodes may be down most of the time, so some faults legitimately never
    // happen.
    const missing = this.#options.parting === undefined ? this.#injector.neverFired() : [];
    if (missing.length > 0 && faultMs >= ALL_FAULTS_MS && this.#cluster.nodes.length > 1)
      this.#fail('faults', `${missing.join()}: the fault was enabled but never happened`);
  }

  #calm(): void {
    const cluster = this.#cluster;
    cluster.network.options = { ...WIRED, delayMinMs: this.#options.faults.network.delayMinMs };
    // Wait for disk stalls and network delays to end before starting the liveness deadlines.
    const stalledUntil = Math.max(
      cluster.network.latestArrival,
      ...cluster.nodes.map((node) => node.diskStalledUntil),
    );
    cluster.run(Math.max(0, stalledUntil - cluster.kernel.now));
  }

  #liveness(): void {
    const cluster = this.#cluster;
    const core = healCore(cluster, cluster.random.fork('core'));
    this.#core = core.nodes;
    // An isolated node may be just about to bootstrap a cell, since its dials need a moment to
    // connect. Wait for that.
    cluster.run(this.#options.timing.seekMs + 2 * this.#options.timing.seekStepMs);
    this.#cells = cluster.checkers.logs
      .histories()
      .filter(
        ({ commitIndex, cell }) =>
          commitIndex > 0 &&
          cluster.nodes.some(
            (node) =>
              node.synced(cell).cell === cell || cluster.checkers.logRetention.keeps(node, cell),
          ),
      ).length;
    // Merging cells needs all their nodes. Only `--parting` seeds heal every node and require a
    // merge.
    if (this.#cells > 1) {
      this.#mayHaveFounded();
      return;
    }
    this.#cornered = !coreIsMajority(cluster, core);
    if (this.#cornered) return;
    this.#recoveryMs = new LivenessChecker(cluster, core, this.#workload).check();
    demandRepair(cluster, core);
  }

  /**
   * L5: a second cell is allowed only if an isolated node had no previous cell, or had timed out
   * waiting for that cell.
   */
  #mayHaveFounded(): void {
    const { cluster } = this;
    const blank =
      cluster.nodes.some((node) => node.lostMembers.size > 0) ||
      this.#options.faults.lateNodes > 0 ||
      cluster.newCells > this.#cellsFormed ||
      cluster.excuse !== undefined;
    cluster.report(
      'L5',
      `there are ${this.#cells} cells, although all nodes were in one cell when the faults began and no disk was lost`,
      blank ? 'founded-alone' : undefined,
    );
  }

  #final(): void {
    const cluster = this.#cluster;
    const history = mainHistory(cluster);
    const replicas = cluster
      .up()
      .filter(
        (node) =>
          node.replica?.cell === history?.cell &&
          node.replica?.appliedIndex === history?.commitIndex,
      );
    if (replicas.length === 0)
      this.#fail('L6', 'no replica has applied everything that was committed');
    cluster.checkers.states.compareAll(replicas);
    cluster.checkers.requests.finish(replicas, (runId) => cluster.checkers.removals.has(runId));
    const state = replicas[0]?.replica?.state;
    if (state !== undefined) this.#workload.lookAtAll(state);
    if (state !== undefined && cluster.newCells === this.#cellsFormed)
      cluster.checkers.tables.finish(state);
    if (state !== undefined && cluster.newCells === this.#cellsFormed)
      cluster.checkers.triggers.finish(state);
    if (state !== undefined && cluster.newCells === this.#cellsFormed)
      cluster.checkers.httpWorkers.finish(state);
    if (state !== undefined)
      cluster.checkers.jobs.finish(state, (runId) => runId.endsWith(`-${state.cellId}`));
    this.#tidy();
    for (const run of replicas[0]?.replica?.state.runs.values() ?? []) {
      const open = run.modules.filter((module) => !isFinal(module.phase));
      if (!isRunFinal(run.phase) || open.length > 0)
        this.#fail('L2', `run ${run.runId} is ${run.phase} with ${open.length} unfinished modules`);
    }
  }

  /**
   * Checks that unneeded blobs have been deleted (L11), but only if all wall clocks roughly agree.
   */
  #tidy(): void {
    const { blobRetentionMs, storage, faults } = this.#options;
    if (
      blobRetentionMs === undefined ||
      faults.clockOffsetMs > 0 ||
      faults.clockJumpEveryMs > 0 ||
      faults.clockDrift > DRIFT_MAX
    )
      return;
    const { blobSweepMs = 0, blobRecentMs = 0 } = storage;
    const ageMs = 2 * (blobRetentionMs + blobSweepMs) + blobRecentMs + TIDY_MS;
    for (const node of this.#core)
      if (node.incarnation !== undefined)
        this.#cluster.checkers.housekeeping.demandSwept(
          node,
          node.incarnation.process.wall() - ageMs,
        );
  }

  #fail(invariant: string, message: string): false {
    this.#cluster.report(invariant, message);
    return false;
  }

  #faultFigures(): Record<string, number> {
    const { lost, duplicated, reordered, resets, stalls, clogs, overflows, stalledByCut } =
      this.#cluster.network.figures;
    const { unsynced } = this.#cluster;
    const { jobs } = this.#cluster.checkers;
    return {
      lost,
      duplicated,
      reordered,
      resets,
      stalls,
      clogs,
      overflows,
      stalledByCut,
      ...this.#injector.figures,
      ...this.#mishaps,
      ...(this.#workload.hangUps > 0 && { hangUps: this.#workload.hangUps }),
      ...(jobs.stored > 0 && { storedJobs: jobs.stored }),
      unsyncedLost: unsynced.lost,
      torn: unsynced.torn,
    };
  }

  result(wallMs: number): SimResult {
    const cluster = this.#cluster;
    const { checkers, network, kernel, ledger } = cluster;
    return {
      options: this.#options,
      violation: cluster.violation?.excuse === undefined ? cluster.violation : undefined,
      hash: kernel.hash.digest(),
      lastLines: cluster.trace.last(60),
      figures: {
        virtualMs: kernel.now,
        wallMs,
        events: kernel.turn,
        messages: network.figures.messages,
        bytes: network.figures.bytes,
        elections: checkers.elections.elections,
        comparisons: checkers.states.comparisons,
        configChanges: checkers.membership.changes,
        snapshotMessages: cluster.snapshotMessages,
        runs: this.#workload.answered,
        claims: checkers.claims.claims,
        claimsAgain: checkers.claims.claimsAgain,
        claimsAhead: checkers.queues.claims,
        unstarted: checkers.queues.unstarted,
        reused: checkers.claims.reused,
        items: checkers.claims.items,
        reruns: this.#workload.reruns,
        executions: ledger.started,
        results: checkers.claims.results,
        retries: this.#workload.retries,
        workerResults: checkers.httpWorkers.recorded,
        staleResults: checkers.httpWorkers.refused,
        filed: checkers.copies.committed,
        sentBack: checkers.copies.sentBack,
        freed: checkers.reservations.freed,
        invalidated: checkers.copies.invalidated,
        wentOn: ledger.resumedFromCheckpoint,
        swept: checkers.housekeeping.removed,
        clientPauses: this.#workload.pauses,
        operations: this.#history?.operations ?? 0,
        unknownOutcomes: this.#history?.unknownOutcomes ?? 0,
        undecided: this.#history?.verdict === 'unknown' ? 1 : 0,
        faults: this.#faultFigures(),
        exemptions: { ...cluster.exemptions },
        cells: this.#cells,
        cornered: this.#cornered ? 1 : 0,
        recoveryMs: this.#recoveryMs,
      },
    };
  }
}
