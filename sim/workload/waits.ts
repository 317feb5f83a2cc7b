/**
 * Adds `wait` modules to some runs, and simulates the people and programs who answer them: early,
 * twice, in contradiction with each other, and on either side of a partition.
 */
import type { ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';
import { isFinal, isRunFinal, type ModuleRecord } from '../../src/core/cell/state/state.ts';
import { waitOf, waitsOf } from '../../src/core/cell/waits/status.ts';
import { waitKinds, type Answer, type Wait } from '../../src/records/automation/wait.ts';
import type { Cluster } from '../cluster.ts';
import type { Prng } from '../kernel/prng.ts';
import type { SimNode } from '../sim-node.ts';

/** Probability that a run has waits. */
const RUN_RATE = 0.15;
const ANSWER_EVERY_MS = 600;
/** Minimum interval between two rounds of `answerAll`. */
const ANSWER_AGAIN_MS = 1000;

export function waitModule(
  name: string,
  needs: readonly number[],
  wait: Partial<Wait> = {},
  timeoutMs = 0,
): ModuleSpec {
  return {
    name,
    needs,
    action: { type: 'run', command: 'fail 0' },
    env: {},
    requires: { cpu: 0, memory: 0, labels: [], tools: {}, os: [], arch: [] },
    timeoutMs,
    retry: { attempts: 1, backoffMs: 0, factor: 1, jitter: false, capMs: 0 },
    effectful: false,
    durationMs: 0,
    wait: { kind: 'approval', event: '', durationMs: 0, message: '', ...wait },
  };
}

export class Answering {
  readonly #cluster: Cluster;
  readonly #random: Prng;
  #isStarted = false;
  #stopped = false;
  #writes = 0;
  #answeredAt = -Infinity;

  constructor(cluster: Cluster, random: Prng) {
    this.#cluster = cluster;
    this.#random = random;
  }

  /** Gives some runs up to two waits, each followed by a copy of one of the run's modules. */
  withWaits(spec: RunSpec): RunSpec {
    const random = this.#random;
    const plain = spec.modules.filter(
      ({ foreach, condition, after, together }) =>
        (foreach ?? condition ?? after ?? together) === undefined,
    );
    if (plain.length === 0 || !random.chance(RUN_RATE)) return spec;
    if (!this.#isStarted) this.#next();
    this.#isStarted = true;
    const modules = [...spec.modules];
    const earlier: number[] = [];
    for (let left = random.int(1, 2); left > 0; left--) {
      const copied = random.pick(plain);
      const kind = random.pick(['approval', ...waitKinds] as const);
      const event = kind === 'event' ? random.pick(['a', 'b']) : '';
      const durationMs = kind === 'duration' ? random.int(0, 2000) : 0;
      const timeoutMs = random.chance(0.25) ? random.int(1, 4000) : 0;
      const at = modules.length;
      const needs = [...copied.needs, ...earlier];
      const wait = waitModule(`wait${at}`, needs, { kind, event, durationMs }, timeoutMs);
      modules.push(random.chance(0.1) ? { ...wait, continueOnError: true } : wait);
      modules.push({ ...copied, name: `gated${at}`, needs: [...copied.needs, at] });
      if (random.chance(0.5)) earlier.push(at + 1);
    }
    return { ...spec, modules };
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Answers every wait that these nodes know. Called while waiting for all runs to end. */
  answerAll(nodes: readonly SimNode[]): void {
    const { now } = this.#cluster.kernel;
    if (!this.#isStarted || now < this.#answeredAt + ANSWER_AGAIN_MS) return;
    this.#answeredAt = now;
    const node = this.#random.pick(nodes);
    for (const module of waitsAt(node)) if (!isFinal(module.phase)) this.#answer(node, module);
  }

  #next(): void {
    this.#cluster.kernel.after(this.#random.exponential(ANSWER_EVERY_MS), undefined, () => {
      if (this.#stopped) return;
      const node = this.#random.pick(this.#cluster.nodes);
      for (const module of waitsAt(node)) if (this.#random.chance(0.5)) this.#answer(node, module);
      this.#next();
    });
  }

  #answer(node: SimNode, module: ModuleRecord): void {
    const { kind, event } = waitOf(module)!;
    const serial = ++this.#writes;
    const { name } = module.run.spec.modules[module.index]!;
    const by = `person ${serial}`;
    const given: Answer =
      kind === 'event'
        ? { verb: 'signal', name: event, values: { n: String(this.#random.int(1, 2)) }, by }
        : { verb: this.#random.chance(0.25) ? 'reject' : 'approve', name, values: {}, by };
    const write = `answer ${serial}`;
    const request = { type: 'answer', run: module.run.number, ...given, write } as const;
    const { incarnation } = node;
    incarnation?.process.run(() => incarnation.runtime.write(request, () => undefined));
  }
}

/** Returns the approvals and event waits of the live runs in a node's own state. */
function waitsAt({ replica }: SimNode): ModuleRecord[] {
  return [...(replica?.state.runs.values() ?? [])]
    .filter(({ phase }) => !isRunFinal(phase))
    .flatMap(waitsOf)
    .filter((module) => waitOf(module)!.kind !== 'duration');
}
