/** Machine faults: crashes, pauses, suspends, slowdowns and wrong clocks. */
import type { CrashKind } from '../cluster.ts';
import type { FaultContext, FaultKind, Injection } from './fault-kind.ts';
import type { SimNode } from '../sim-node.ts';

/** Longest time that a crash waits for a disk write to begin. */
const WRITE_WAIT_MS = 2000;

export class MachineFaults {
  readonly #bench: FaultContext;

  constructor(bench: FaultContext) {
    this.#bench = bench;
  }

  kinds(): FaultKind[] {
    const { mix } = this.#bench;
    return [
      { name: 'crashes', everyMs: mix.crashEveryMs, inject: () => this.#crash() },
      { name: 'pauses', everyMs: mix.pauseEveryMs, inject: () => this.#pause() },
      { name: 'suspends', everyMs: mix.suspendEveryMs, inject: () => this.#suspend() },
      { name: 'slowdowns', everyMs: mix.slowEveryMs, inject: () => this.#slow() },
      { name: 'lacks', everyMs: mix.lackEveryMs, inject: () => this.#lack() },
      {
        name: 'supervisorLosses',
        everyMs: mix.supervisorLostEveryMs,
        inject: () => this.#loseSupervisor(),
      },
      { name: 'clockJumps', everyMs: mix.clockJumpEveryMs, inject: () => this.#jump() },
    ];
  }

  /** Sets the initial drift and offset of each node's clocks. */
  setClocks(): void {
    const { cluster, mix, random } = this.#bench;
    const clocks = random.fork('clocks');
    for (const node of cluster.nodes) {
      if (mix.clockDrift > 0) {
        cluster.setClockRate(node, 1 + clocks.between(-mix.clockDrift, mix.clockDrift));
        this.#bench.count('clockDrifts');
      }
      if (mix.clockOffsetMs > 0) {
        cluster.setWallClock(node, clocks.between(-mix.clockOffsetMs, mix.clockOffsetMs));
        this.#bench.count('clockOffsets');
      }
    }
  }

  /** Kills the supervisor of a busy node. On an idle node the fault would have no effect. */
  #loseSupervisor(): Injection {
    const { cluster, random } = this.#bench;
    const busy = cluster.up().filter(({ incarnation }) => incarnation?.executor.hasProcesses);
    if (busy.length === 0) return 'nothing';
    const node = random.pick(busy);
    cluster.line(node.name, 'its supervisor is killed');
    node.incarnation?.executor.supervisorDied();
    return true;
  }

  #jump(): boolean {
    const { cluster, mix, random } = this.#bench;
    cluster.setWallClock(random.pick(cluster.nodes), random.between(-1, 1) * mix.clockJumpMaxMs);
    return true;
  }

  #crash(): Injection {
    const { cluster, mix, random } = this.#bench;
    const alive = cluster.nodes.filter((node) => node.state !== 'down');
    if (alive.length === 0) return 'nothing';
    const kind: CrashKind = random.chance(mix.powerLossRate) ? 'power' : 'process';
    if (!random.chance(mix.blackoutRate)) {
      this.#crashSoon(random.pick(alive), kind);
      return true;
    }
    this.#bench.count(kind === 'power' ? 'blackouts' : 'killedAll');
    for (const node of alive) this.#crashOne(node, kind);
    return true;
  }

  /** Crashes the node either now or, half of the time, during its next disk write. */
  #crashSoon(node: SimNode, kind: CrashKind): void {
    const { mix, random } = this.#bench;
    if (random.chance(0.5)) {
      this.#crashOne(node, kind);
      return;
    }
    const { boot } = node;
    const crash = (): void => {
      if (node.boot === boot) this.#crashOne(node, kind);
    };
    node.onDiskWrite = () => {
      node.onDiskWrite = undefined;
      this.#bench.after(random.exponential(mix.diskMeanMs), crash);
    };
    this.#bench.after(WRITE_WAIT_MS, crash);
  }

  #crashOne(node: SimNode, kind: CrashKind): void {
    const { cluster, mix, random } = this.#bench;
    if (node.state === 'down') return;
    node.onDiskWrite = undefined;
    this.#bench.count(kind === 'power' ? 'powerLosses' : 'kills');
    cluster.crashNode(node, kind);
    this.#bench.after(random.exponential(mix.downMeanMs), () => {
      if (node.state === 'down') cluster.bootNode(node);
    });
  }

  #pause(): Injection {
    return this.#stopFor(this.#bench.mix.pauseMeanMs, (node) =>
      this.#bench.cluster.pauseNode(node),
    );
  }

  #suspend(): Injection {
    return this.#stopFor(this.#bench.mix.suspendMeanMs, (node) =>
      this.#bench.cluster.suspendNode(node),
    );
  }

  #stopFor(meanMs: number, stop: (node: SimNode) => void): Injection {
    const { cluster, random } = this.#bench;
    const up = cluster.up();
    if (up.length === 0) return 'nothing';
    const node = random.pick(up);
    const { boot } = node;
    stop(node);
    this.#bench.after(random.exponential(meanMs), () => {
      if (node.boot === boot) cluster.resumeNode(node);
    });
    return true;
  }

  /**
   * Simulates a missing mount, device or login on one node, so that modules fail there immediately.
   */
  #lack(): Injection {
    const { cluster, mix, random } = this.#bench;
    const node = random.pick(cluster.nodes);
    if (node.lacksPrerequisite) return 'nothing';
    node.lacksPrerequisite = true;
    cluster.line(node.name, 'loses a prerequisite, so all modules fail on it');
    this.#bench.after(random.exponential(mix.lackMeanMs), () => {
      node.lacksPrerequisite = false;
      cluster.line(node.name, 'regains the missing prerequisite');
    });
    return true;
  }

  #slow(): Injection {
    const { cluster, mix, random } = this.#bench;
    const fast = cluster.up().filter(({ turnCostMs }) => turnCostMs === 0);
    if (fast.length === 0) return 'nothing';
    const node = random.pick(fast);
    cluster.slowNode(node, mix.slowTurnMs * random.between(0.2, 1));
    this.#bench.after(random.exponential(mix.slowMeanMs), () => cluster.slowNode(node, 0));
    return true;
  }
}
