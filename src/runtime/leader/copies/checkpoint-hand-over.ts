/**
 * Makes sure that a node that stays has each checkpoint of an unfinished module, before a temporary
 * node leaves. The shortfall omits these checkpoints, and the log does not record who has them. The
 * node that is asked first has normally copied the checkpoint already, and answers at once.
 * Failed copies are retried for as long as the leaving node waits.
 */
import { blobsOf } from '../../../core/cell/spec/files/files.ts';
import { isFinal, type ModuleRecord } from '../../../core/cell/state/state.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import { copyToAny } from '../../blobs/copy-to-any.ts';
import { inventoryBlob, keyOf, type InventoryRequests } from '../../blobs/inventory-requests.ts';
import { COPY_BACKOFF_MS } from '../../blobs/limits.ts';
import { run, wait, type Flow } from '../../flow.ts';
import type { CheckpointIntakeInit } from '../results/checkpoint-intake.ts';

export interface CheckpointHandOverInit extends CheckpointIntakeInit {
  readonly inventory: Pick<InventoryRequests, 'ask'>;
}

export class CheckpointHandOver {
  readonly #init: CheckpointHandOverInit;
  readonly #leaver: NodeId;
  #phase: 'copying' | 'complete' | 'incomplete' = 'copying';

  /** @param leaver The temporary node. */
  constructor(init: CheckpointHandOverInit, leaver: NodeId) {
    this.#init = init;
    this.#leaver = leaver;
  }

  get isCopying(): boolean {
    return this.#phase === 'copying';
  }

  get isComplete(): boolean {
    return this.#phase === 'complete';
  }

  /** @param wanted Whether the node is still waiting to leave. */
  start(wanted: () => boolean): void {
    run(this.#handOver(), { wanted });
  }

  *#handOver(): Flow {
    let failed = yield* this.#copyAll();
    while (failed.length > 0 && (yield* this.#mayLeaverHaveAny(failed))) {
      yield* wait((done) => void this.#init.context.after(COPY_BACKOFF_MS, done));
      failed = yield* this.#copyAll();
    }
    this.#phase = failed.length > 0 ? 'incomplete' : 'complete';
  }

  /** A checkpoint that was lost with another node must not delay every node that leaves. */
  *#mayLeaverHaveAny(modules: readonly ModuleRecord[]): Flow<boolean> {
    const blobs = modules
      .flatMap(({ checkpoint }) => (checkpoint === null ? [] : [...blobsOf(checkpoint.files)]))
      .map((ref) => inventoryBlob(ref, 0, 0));
    const inventory = yield* this.#init.inventory.ask(this.#leaver, blobs);
    return inventory === undefined || blobs.some((blob) => inventory.has.has(keyOf(blob)));
  }

  /** Returns the modules whose checkpoints could not be copied. */
  *#copyAll(): Flow<ModuleRecord[]> {
    const modules = [...this.#init.state().runs.values()].flatMap((record) =>
      record.modules.filter(({ checkpoint, phase }) => checkpoint !== null && !isFinal(phase)),
    );
    const failed: ModuleRecord[] = [];
    for (const module of modules) {
      const isSafe = yield* this.#copy(module);
      if (!isSafe) failed.push(module);
    }
    return failed;
  }

  /** Returns whether the module can do without the leaving node. */
  *#copy({ checkpoint, run: { number }, index }: ModuleRecord): Flow<boolean> {
    if (checkpoint === null) return true;
    const { couldKeep, requests } = this.#init;
    const { files } = checkpoint;
    const candidates = couldKeep(this.#leaver, { run: number, module: index, size: files.size });
    const request = { refs: [...blobsOf(files)], holders: [this.#leaver], urgent: true };
    const keepers = yield* copyToAny(requests, request, candidates);
    return keepers.length > 0;
  }
}
