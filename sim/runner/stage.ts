/**
 * The test bed for drills and scenarios: a small healthy cluster with helpers to break it at an
 * exact moment. A drill is a minimal script that tests one protocol rule. Scenarios use the larger
 * set of helpers in scenarios/scene.ts.
 */
import type { Actor } from '../../src/records/access.ts';
import { LEVEL } from '../../src/core/cell/spec/level.ts';
import type { ModuleSpec, RunPolicy, RunSpec } from '../../src/core/cell/spec/types.ts';
import type { MemberId, NodeId } from '../../src/core/lib/ids.ts';
import { nodeOfMember } from '../../src/core/lib/ids.ts';
import { timingProfiles } from '../../src/options/timing.ts';
import type { StorageTuning, Takeover } from '../../src/runtime/init.ts';
import type { Replica } from '../../src/runtime/member/replica.ts';
import { LivenessChecker } from '../checkers/liveness.ts';
import { Cluster, type CrashKind } from '../cluster.ts';
import type { Broken } from './core-heal.ts';
import { FORMATION_MS, isFormed } from './formation.ts';
import { WIRED, type NetworkOptions } from '../ports/network-options.ts';
import { PIPELINE_MIX } from '../workload/pipelines.ts';
import { busyWorkload } from '../scenarios/steady.ts';
import type { SimNode } from '../sim-node.ts';
import { Workload } from '../workload/workload.ts';

export interface StageInit {
  readonly seed: string;
  readonly mutants: ReadonlySet<string>;
  readonly print?: (line: string) => void;
}

export interface StageSetup {
  readonly nodes: number;
  readonly network?: Partial<NetworkOptions>;
  readonly timing?: Partial<typeof timingProfiles.default>;
  readonly storage?: StorageTuning;
  readonly blobRetentionMs?: number;
  readonly fullMeshNodesMax?: number;
  readonly diskMeanMs?: number;
  /**
   * Number of CPU slots on each node.
   * @default 4
   */
  readonly slots?: number;
  /** The capabilities of each node that differ from the defaults. */
  readonly capabilities?: SimNode['capabilities'];
  /** @default 'never' */
  readonly takeover?: Takeover;
  /**
   * Number of nodes (the last ones) that are not started at first and have empty disks.
   * @default 0
   */
  readonly absent?: number;
  /**
   * Feature level of all nodes at the start.
   * @default LEVEL
   */
  readonly level?: number;
}

export interface Submission {
  readonly key?: string;
  readonly node?: SimNode;
  readonly policy?: RunPolicy;
  readonly by?: Actor | undefined;
}

/**
 * Thrown to end a drill or scenario after a checker reports a violation or the script cannot
 * continue.
 */
export class ScriptEnded extends Error {}

const NO_WORK = {
  submitEveryMs: 1e9,
  cancelRate: 0,
  answerTimeoutMs: 1000,
  runsMax: 0,
  pipelines: PIPELINE_MIX,
};

export class Stage {
  readonly cluster: Cluster;
  readonly #present: readonly SimNode[];
  #keys = 0;

  constructor(
    { seed, mutants, print }: StageInit,
    {
      nodes,
      network = {},
      timing,
      storage,
      blobRetentionMs,
      fullMeshNodesMax,
      diskMeanMs = 0.2,
      slots = 4,
      capabilities = {},
      absent = 0,
      takeover = 'never',
      level = LEVEL,
    }: StageSetup,
  ) {
    this.cluster = new Cluster({
      seed,
      nodes,
      network: { ...WIRED, ...network },
      timing: { ...timingProfiles.default, ...timing },
      diskMeanMs,
      slots,
      mutants,
      takeover,
      ...(storage === undefined ? {} : { storage }),
      ...(blobRetentionMs === undefined ? {} : { blobRetentionMs }),
      ...(fullMeshNodesMax === undefined ? {} : { fullMeshNodesMax }),
      ...(print === undefined ? {} : { print }),
    });
    for (const node of this.cluster.nodes) Object.assign(node, { level, capabilities });
    this.#present = this.cluster.nodes.slice(0, nodes - absent);
  }

  /** Boots the nodes and waits until they form one idle cell with all its voters. */
  form(): void {
    const { cluster } = this;
    const present = this.#present;
    for (const node of present) cluster.bootNode(node);
    if (!cluster.runUntil(() => isFormed(cluster, present), FORMATION_MS))
      cluster.report('L5', `the nodes did not form one cell within ${FORMATION_MS} ms`);
    this.run(2000);
  }

  // ── Time ───────────────────────────────────────────────────────────────────────────────────────

  run(ms: number): void {
    if (!this.cluster.run(ms)) throw new ScriptEnded();
  }

  /** Fails because the script cannot continue as written. */
  protected stuck(what: string): never {
    throw new Error(`drill: ${what}`);
  }

  /**
   * Runs until `done` returns true. A timeout is a bug in the drill.
   * @param what Describes the condition in the timeout message.
   */
  until(what: string, done: () => boolean, withinMs = 10_000, stepMs = 0.05): void {
    if (this.cluster.runUntil(done, withinMs, stepMs)) return;
    if (this.cluster.violation !== undefined) throw new ScriptEnded();
    this.stuck(`timed out after ${withinMs} ms waiting for ${what}`);
  }

  /**
   * Runs until `done` returns true.
   * @returns Whether that happened within `withinMs`.
   */
  comes(done: () => boolean, withinMs: number, stepMs = 1): boolean {
    const came = this.cluster.runUntil(done, withinMs, stepMs);
    if (this.cluster.violation !== undefined) throw new ScriptEnded();
    return came;
  }

  /** Waits for a random time, so that different seeds hit different phases of the timers. */
  pause(maxMs: number): void {
    this.run(this.cluster.random.fork(`pause ${this.cluster.kernel.now}`).between(0, maxMs));
  }

  // ── Nodes ──────────────────────────────────────────────────────────────────────────────────────

  get leader(): SimNode {
    const leader = this.cluster.leader();
    if (leader === undefined) this.stuck('there is no leader');
    return leader;
  }

  others(...but: readonly SimNode[]): SimNode[] {
    return this.cluster.nodes.filter((node) => !but.includes(node));
  }

  replica(node: SimNode): Replica {
    const { replica } = node;
    if (replica === undefined) this.stuck(`${node.name} has no log`);
    return replica;
  }

  member(node: SimNode): MemberId {
    return this.replica(node).self;
  }

  nodeOf(member: MemberId): SimNode {
    const node = this.cluster.nodes.find(({ id }) => id === nodeOfMember(member));
    if (node === undefined) this.stuck(`no node has the member ID ${member}`);
    return node;
  }

  /**
   * Runs `action` within the node's process. If the node is paused, it runs first when the node
   * resumes.
   */
  call(node: SimNode, action: (replica: Replica) => void): void {
    node.incarnation?.process.run(() => action(this.replica(node)));
  }

  // ── Faults ─────────────────────────────────────────────────────────────────────────────────────

  cutOneWay(from: SimNode, ...to: readonly SimNode[]): void {
    this.cluster.line('world', `cut: ${from.name}→${names(to)}`);
    for (const { id } of to) this.cluster.network.cut(from.id, id);
  }

  cut(a: SimNode, ...others: readonly SimNode[]): void {
    this.cluster.line('world', `cut: ${a.name}↔${names(others)}`);
    for (const { id } of others) {
      this.cluster.network.cut(a.id, id);
      this.cluster.network.cut(id, a.id);
    }
  }

  isolate(node: SimNode): void {
    this.cut(node, ...this.others(node));
  }

  heal(a: SimNode, ...others: readonly SimNode[]): void {
    this.cluster.line('world', `healed: ${a.name}↔${names(others)}`);
    for (const { id } of others) this.healOneWay(id, a.id);
    for (const { id } of others) this.healOneWay(a.id, id);
  }

  healOneWay(from: NodeId, to: NodeId): void {
    this.cluster.network.heal(from, to);
  }

  crash(node: SimNode, kind: CrashKind = 'process'): void {
    this.cluster.crashNode(node, kind);
  }

  boot(node: SimNode): void {
    this.cluster.bootNode(node);
  }

  /**
   * Requires (L1) that one of these nodes leads with a quorum within three election timeouts plus 1
   * s.
   */
  demandLeader(among: readonly SimNode[]): void {
    const boundMs = 3 * this.cluster.init.timing.electionMs + 1000;
    const leads = (): boolean => this.cluster.leader(among)?.replica?.mayPlan() === true;
    if (!this.cluster.runUntil(leads, boundMs))
      this.cluster.report(
        'L1',
        `no leader was elected among ${names(among)} within ${boundMs} ms, although they form a quorum`,
      );
    this.run(1);
  }

  /** Requires progress (L1 to L9) from all other nodes while the `broken` ones stay broken. */
  demandProgress(broken: ReadonlyMap<SimNode, Broken>, workload: Workload = this.idle()): void {
    const nodes = this.cluster.nodes.filter((node) => !broken.has(node));
    const { cell } = this.replica(
      nodes.find(({ replica }) => replica !== undefined) ?? this.leader,
    );
    workload.stop();
    new LivenessChecker(this.cluster, { cell, nodes, broken }, workload).check();
    if (this.cluster.violation !== undefined) throw new ScriptEnded();
  }

  // ── Work ───────────────────────────────────────────────────────────────────────────────────────

  idle(): Workload {
    return new Workload(this.cluster, NO_WORK, this.cluster.random.fork('idle'));
  }

  busy(): Workload {
    const workload = busyWorkload(this.cluster);
    if (this.cluster.violation !== undefined) throw new ScriptEnded();
    return workload;
  }

  /**
   * Submits a run, by default to the leader and with a new request key.
   * @returns The key.
   */
  submit(
    modules: readonly ModuleSpec[],
    { key = this.#newKey(), node = this.leader, policy, by }: Submission = {},
  ): string {
    return this.submitRun(
      {
        name: 'drill',
        params: {},
        env: {},
        modules,
        bundles: {},
        ...(policy === undefined ? {} : { policy }),
      },
      { key, node, by },
    );
  }

  submitRun(
    spec: RunSpec,
    { key = this.#newKey(), node = this.leader, by }: Omit<Submission, 'policy'> = {},
  ): string {
    node.incarnation?.process.run(() =>
      node.runtime?.submit(
        spec,
        key,
        (_error, value) => {
          if (value !== undefined) this.cluster.checkers.requests.answered(key, value.runId);
        },
        by,
      ),
    );
    return key;
  }

  /** Sends each node a client's write that changes nothing, so that a minority founds a cell. */
  writeTo(...nodes: readonly SimNode[]): void {
    for (const { incarnation } of nodes)
      incarnation?.process.run(() => incarnation.runtime.demandCell(() => undefined));
  }

  #newKey(): string {
    this.#keys += 1;
    return `drill-${this.#keys}`;
  }

  /** Waits until a node other than the leader is running a module, and returns that node. */
  worker(): SimNode {
    const busy = (): SimNode | undefined =>
      this.others(this.leader).find(
        (node) => (node.incarnation?.executor.running().length ?? 0) > 0,
      );
    this.until('a follower to run a module', () => busy() !== undefined);
    return busy() as SimNode;
  }
}

function names(nodes: readonly SimNode[]): string {
  return nodes.map(({ name }) => name).join(' ');
}
