/** Withdraws the GPUs that the host no longer lists, until it lists them again. */
import type { Outcome } from '../../core/cell/spec/types.ts';
import { gpuListText } from '../../core/lib/gpus/text.ts';
import type { NodeContext } from '../context.ts';
import type { GpuGrant, GpuPool } from './gpu-pool.ts';

/** The interval between searches while a device is withdrawn. */
const SEARCH_AGAIN_MS = 10_000;
/** The ways in which a program fails on a lost device. */
const DEVICE_FAILURES: ReadonlySet<string> = new Set([
  'MODULE_EXIT',
  'MODULE_SIGNAL',
  'MODULE_SPAWN',
  'MODULE_THREW',
  'MODULE_TIMEOUT',
]);

/** The code of a failure on a lost device. The worker requeues the module instead of reporting it. */
export const GPU_LOST = 'GPU_LOST';

export class GpuWatch {
  readonly #context: NodeContext;
  readonly #pool: GpuPool;
  readonly #changed: () => void;
  #isSearchPlanned = false;
  /** Searches can overlap, and only the answer of the one that started last counts. */
  #searchesStarted = 0;
  #latestAnswered = 0;

  /** @param changed Called after each search, because the free devices may have changed. */
  constructor(context: NodeContext, pool: GpuPool, changed: () => void) {
    this.#context = context;
    this.#pool = pool;
    this.#changed = changed;
  }

  /**
   * Passes on the outcome of an execution. After a failure, it first searches for the devices, which
   * stay taken meanwhile.
   * @param isEffectful Such a module keeps its failure, because it may already have had its effect.
   */
  judge(
    outcome: Outcome,
    { positions }: GpuGrant,
    isEffectful: boolean,
    done: (outcome: Outcome) => void,
  ): void {
    if (positions.length === 0 || !DEVICE_FAILURES.has(outcome.error?.code ?? ''))
      return done(outcome);
    this.#search(() => {
      const lost = this.#pool.withdrawn.filter((at) => positions.includes(at));
      if (lost.length === 0 || isEffectful) return done(outcome);
      done({ ...outcome, error: { code: GPU_LOST, message: this.#lossText(lost) } });
    });
  }

  #search(done: () => void): void {
    const { ports, init, troubles } = this.#context;
    if (ports.findGpus === undefined) return done();
    const number = ++this.#searchesStarted;
    ports.findGpus(init.capabilities.gpuDevices ?? [], (found) => {
      if (this.#context.stopped) return done();
      if (number > this.#latestAnswered) {
        this.#latestAnswered = number;
        this.#pool.update(found);
      }
      const { withdrawn } = this.#pool;
      if (withdrawn.length === 0) troubles.clear('gpu-lost');
      else {
        const remedy = 'no module gets a lost GPU until the driver lists it again';
        troubles.report('gpu-lost', `${this.#lossText(withdrawn)}; ${remedy}`);
        this.#planSearch();
      }
      done();
      this.#changed();
    });
  }

  #planSearch(): void {
    if (this.#isSearchPlanned) return;
    this.#isSearchPlanned = true;
    this.#context.after(SEARCH_AGAIN_MS, () => {
      this.#isSearchPlanned = false;
      this.#search(() => undefined);
    });
  }

  #lossText(positions: readonly number[]): string {
    const devices = positions.map((at) => this.#context.init.capabilities.gpuDevices![at]!);
    return `the node has lost ${gpuListText(devices)}`;
  }
}
