/**
 * Builds views of a simulated cluster for the web UI. Building a view never affects the simulation.
 */
import { majorityOf } from '../../src/core/raft/quorum.ts';
import { runsNewestFirst } from '../../src/core/cell/state/accessors.ts';
import type { RunRecord } from '../../src/core/cell/state/state.ts';
import type { ModulePhase } from '../../src/core/cell/spec/types.ts';
import { shownReason } from '../../src/core/cell/spec/sentences.ts';
import { nodeOfMember } from '../../src/core/lib/ids.ts';
import type { Replica } from '../../src/runtime/member/replica.ts';
import type { Cluster } from '../cluster.ts';
import { WALL_EPOCH_MS } from '../kernel/kernel.ts';
import type { SimNode } from '../sim-node.ts';
import { runName } from '../timeline/work.ts';
import { Chronicle } from './chronicle.ts';
import type { Action } from './story.ts';
import type {
  SimEventView,
  MachineRole,
  MachineState,
  MachineView,
  RunView,
  SessionView,
} from './view.ts';

/** A view contains only this many of the newest runs. */
const RUNS_MAX = 30;
/** Maximum number of events buffered between two views. */
const HAPPENED_MAX = 2000;

const letters: Readonly<Record<ModulePhase, string>> = {
  waiting: 'w',
  ready: 'r',
  claimed: 'c',
  expanded: 'e',
  succeeded: 's',
  failed: 'f',
  skipped: '-',
  cancelled: '-',
};

export class Observer {
  readonly #cluster: Cluster;
  readonly #chronicle: Chronicle;
  /** Kernel time in virtual ms that views report as time 0. */
  readonly #originMs: number;
  #happened: SimEventView[] = [];
  /** Message counts since the last view, indexed by `from * nodeCount + to`. */
  readonly #traffic: Uint32Array;
  /** The runs last shown. They are kept because no state is available while all nodes are down. */
  #shown: readonly (readonly [run: RunRecord, view: RunView])[] = [];
  /** Cached view of each run, valid until the run's revision changes. */
  readonly #runs = new WeakMap<RunRecord, { readonly revision: number; readonly view: RunView }>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#originMs = cluster.kernel.now;
    this.#chronicle = new Chronicle(cluster, (kind, text) => {
      const atMs = cluster.kernel.now - this.#originMs;
      this.#happened.push({ atMs, kind: kind === 'run' ? 'work' : kind, text });
      if (this.#happened.length > HAPPENED_MAX) this.#happened.shift();
    });
    this.#chronicle.start();
    const count = cluster.nodes.length;
    this.#traffic = new Uint32Array(count * count);
    const { network } = cluster;
    const before = network.onSend;
    network.onSend = (from, to, channel, bytes) => {
      before?.(from, to, channel, bytes);
      const at = network.host(from).index * count + network.host(to).index;
      this.#traffic[at] = this.#traffic[at]! + 1;
    };
  }

  /** Performs a user action and records an event that describes its effect. */
  did(action: Action, perform: () => void): void {
    this.#chronicle.did(action, perform);
  }

  view(): Omit<SessionView, 'ahead' | 'address'> {
    const { kernel, nodes, violation } = this.#cluster;
    const replica = this.#newest();
    if (replica !== undefined) this.#shown = this.#runsOf(replica);
    const runs = this.#shown;
    const happened = this.#happened;
    this.#happened = [];
    return {
      nowMs: kernel.now - this.#originMs,
      machines: nodes.map((node) => this.#machine(node, runs)),
      leader: this.#cluster.leader()?.index ?? -1,
      spare: this.#spare(replica),
      takeover: this.#takeover(),
      cuts: this.#cuts(),
      traffic: this.#takeTraffic(),
      runs: runs.map(([, view]) => view),
      happened,
      violation:
        violation === undefined
          ? undefined
          : {
              atMs: violation.time - this.#originMs,
              invariant: violation.invariant,
              message: violation.message,
            },
    };
  }

  /** Returns the replica that has applied the most entries in the latest cell. */
  #newest(): Replica | undefined {
    const replicas = this.#cluster.nodes.flatMap(({ replica }) => replica ?? []);
    return replicas.toSorted(
      (a, b) =>
        b.state.lineage.generation - a.state.lineage.generation || b.appliedIndex - a.appliedIndex,
    )[0];
  }

  #takeover(): SessionView['takeover'] {
    const standbys = this.#cluster
      .up()
      .filter((node) => roleOf(node) === 'standby' && node.replica?.config.voters.length === 1);
    const [standby] = standbys;
    if (standby === undefined || standbys.length > 1 || standby.runtime?.isCutOff === true)
      return undefined;
    return { machine: standby.index, afterMs: this.#cluster.init.timing.stalledMs };
  }

  #machine(
    node: SimNode,
    runs: readonly (readonly [run: RunRecord, view: RunView])[],
  ): MachineView {
    const { name, replica, turnCostMs, incarnation } = node;
    return {
      name,
      state: stateOf(node),
      role: roleOf(node),
      term: replica?.raft.term ?? 0,
      cell: node.runtime?.cell ?? '',
      slots: node.capabilities.slots ?? this.#cluster.init.slots,
      turnMs: turnCostMs,
      executions: Array.from(
        incarnation?.executor.executionsInProgress() ?? [],
        ({ record, progress }) => ({
          run: runs.findIndex(([{ runId }]) => runId === record.runId),
          module: record.name,
          progress,
          effectful: record.effectful,
        }),
      ),
    };
  }

  /**
   * Returns how many more connected voters can fail without losing the quorum, or -1 if it is
   * already lost.
   */
  #spare(replica: Replica | undefined): number {
    if (replica === undefined) return -1;
    const { network, nodes } = this.#cluster;
    const { voters } = replica.config;
    const up = voters.flatMap((member) => {
      const id = nodeOfMember(member);
      return nodes.some((node) => node.id === id && node.state === 'up') ? [network.host(id)] : [];
    });
    const seen = up.map((one) => up.filter((other) => network.canReach(one, other)).length);
    return Math.max(-1, Math.max(0, ...seen) - majorityOf(voters.length));
  }

  #cuts(): SessionView['cuts'] {
    const { network } = this.#cluster;
    if (network.cuts === 0) return [];
    const { hosts } = network;
    return hosts.flatMap((from) =>
      hosts
        .filter((to) => network.isCut(from, to))
        .map((to): readonly [number, number] => [from.index, to.index]),
    );
  }

  #takeTraffic(): SessionView['traffic'] {
    const count = this.#cluster.nodes.length;
    const traffic: [number, number, number][] = [];
    for (const [at, messages] of this.#traffic.entries())
      if (messages > 0) traffic.push([Math.floor(at / count), at % count, messages]);
    this.#traffic.fill(0);
    return traffic;
  }

  #runsOf({ state }: Replica): (readonly [run: RunRecord, view: RunView])[] {
    const found: (readonly [RunRecord, RunView])[] = [];
    for (const run of runsNewestFirst(state)) {
      if (found.length >= RUNS_MAX) break;
      found.push([run, this.#run(run)]);
    }
    return found.toReversed();
  }

  #run(run: RunRecord): RunView {
    const known = this.#runs.get(run);
    if (known?.revision === run.revision) return known.view;
    const sinceMs = (wallMs: number): number => wallMs - WALL_EPOCH_MS - this.#originMs;
    const view: RunView = {
      name: runName(run, { run: run.number }),
      phase: run.phase,
      reason: shownReason(run.reason),
      submittedMs: sinceMs(run.submittedAt),
      endedMs: run.finishedAt === 0 ? -1 : sinceMs(run.finishedAt),
      modules: run.modules.map(({ phase }) => letters[phase]).join(''),
    };
    this.#runs.set(run, { revision: run.revision, view });
    return view;
  }
}

function stateOf(node: SimNode): MachineState {
  return node.state === 'paused' && node.clock.asleep ? 'asleep' : node.state;
}

function roleOf({ replica, runtime }: SimNode): MachineRole {
  if (runtime === undefined) return 'none';
  if (replica === undefined) return runtime.cell === '' ? 'seeking' : 'worker';
  const { role } = replica.raft;
  if (role !== 'follower') return role === 'leader' ? role : 'candidate';
  const { voters, outgoing } = replica.config;
  return voters.includes(replica.self) || outgoing.includes(replica.self) ? 'voter' : 'standby';
}
