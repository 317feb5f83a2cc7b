/**
 * Encrypts stored text again after the cluster key has changed. A node that joins later gets only
 * the current key, so every node that still has an earlier one does this, with or without a log.
 * That also covers text that arrives in a merge, or with a node that was off during a rotation.
 */
import { valueDigest } from '../../core/cell/secrets/reseal.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { Timer } from '../../ports/clock.ts';
import { all, attempt, run, type Flow } from '../flow.ts';
import type { SecretsHost } from './host.ts';
import { resealedValue, type SealedRow } from './sealed-rows.ts';

/** Other nodes wait between one and two times this long, so that usually only the leader writes. */
const FOLLOWER_DELAY_MS = 1000;
const RETRY_MS = 2000;

export class Resealer {
  readonly #host: SecretsHost;
  /** The situation in which the last pass began. */
  #checked = '';
  /** Set from when a pass is scheduled until it has ended. */
  #pass: Timer | undefined;

  constructor(host: SecretsHost) {
    this.#host = host;
  }

  /** Starts a pass if the key, the leader or a table has changed since the last one. */
  check(): void {
    const { context } = this.#host;
    const { sealer, random } = context.ports;
    if (this.#pass !== undefined || sealer.earlierKeyIds().length === 0) return;
    const { node: leader } = this.#host.leaderHint();
    const revision = this.#host.replica?.state.sharedRevision;
    const situation = [sealer.keyId(), this.#host.cell, leader, revision].join(' ');
    if (leader === '' || situation === this.#checked) return;
    const leads = leader === context.self;
    if (!leads && mutant(context.init, 'only-leader-reseals')) return;
    this.#checked = situation;
    this.#schedule(leads ? 0 : FOLLOWER_DELAY_MS * (1 + random.float()));
  }

  /** Reseals everything that this node can open. `done` learns whether that succeeded. */
  reseal(done: (isComplete: boolean) => void): void {
    run(this.#resealAll(), { done });
  }

  #schedule(delayMs: number): void {
    this.#pass = this.#host.context.after(delayMs, () =>
      this.reseal((isComplete) => {
        if (isComplete) this.#pass = undefined;
        else this.#schedule(RETRY_MS);
      }),
    );
  }

  *#resealAll(): Flow<boolean> {
    const { sealer } = this.#host.context.ports;
    for (;;) {
      const rows = yield* attempt<SealedRow[]>((done) =>
        this.#host.read('sealedWith', [...sealer.earlierKeyIds()], true, done),
      );
      if (rows instanceof Error) return false;
      const writes = rows.flatMap((row) => {
        const value = resealedValue(sealer, row);
        return value === row.value ? [] : [this.#write(row, value)];
      });
      if (writes.length === 0) return true;
      if ((yield* all(writes)).some((result) => result instanceof Error)) return false;
    }
  }

  #write({ table, key, value: old }: SealedRow, value: string): Flow<void | Error> {
    const reseals = valueDigest(old);
    return attempt((done) =>
      this.#host.write({ type: 'put', table, key, row: '', value, reseals }, done),
    );
  }
}
