/**
 * Submits a run by trying one node after another with the same request key until one accepts it.
 */
import type { RunSpec } from '../../src/core/cell/spec/types.ts';
import type { RunId, RunNumber } from '../../src/core/lib/ids.ts';
import type { SkeinError } from '../../src/errors.ts';
import type { Cluster } from '../cluster.ts';

/** The client tries another node after waiting this long for a reply. */
const ANSWER_MS = 3000;
const AGAIN_MS = 200;

export interface Accepted {
  readonly runId: RunId;
  readonly run: RunNumber;
}

export class Submission {
  readonly #cluster: Cluster;
  readonly #spec: RunSpec;
  readonly #key: string;
  /** The accepted run, from the first successful reply. */
  accepted: Accepted | undefined;

  constructor(cluster: Cluster, spec: RunSpec, key: string) {
    this.#cluster = cluster;
    this.#spec = spec;
    this.#key = key;
  }

  ask(attempt = 0): void {
    const cluster = this.#cluster;
    const node = cluster.nodes[attempt % cluster.nodes.length];
    let done = false;
    const again = (delayMs: number): void => {
      cluster.kernel.after(delayMs, undefined, () => {
        if (done || this.accepted !== undefined) return;
        done = true;
        this.ask(attempt + 1);
      });
    };
    if (node?.incarnation === undefined) return again(AGAIN_MS);
    cluster.line(
      'you',
      `submit ${this.#spec.name} at ${node.name}${attempt === 0 ? '' : ' (same request key)'}`,
    );
    const answer = (error: SkeinError | undefined, value?: Accepted): void => {
      if (this.accepted !== undefined) return;
      if (value === undefined) {
        cluster.line('you', `submit failed: ${error?.message ?? 'no reply'}`);
        again(AGAIN_MS);
        return;
      }
      done = true;
      this.accepted = value;
      cluster.checkers.requests.answered(this.#key, value.runId);
      cluster.line('you', `submit accepted by ${node.name}`);
    };
    const { runtime, process } = node.incarnation;
    process.run(() => runtime.submit(this.#spec, this.#key, answer));
    again(ANSWER_MS);
  }
}
