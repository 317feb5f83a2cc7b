/**
 * Fails an execution that has written to a full share, and restores the item that it has replaced
 * or removed. Many programs ignore a failed write. See src/features/shares/DESIGN.md.
 */
import { sharePathText, type SharePath } from '../../../core/cell/spec/shares/share-path.ts';
import type { Outcome } from '../../../core/cell/spec/types.ts';
import type { Execution } from '../../../ports/executor.ts';
import type { ItemChange, ItemHold, RestoredItem } from '../../../ports/shares.ts';
import { failedForSpace, hasFiles, requeuedForSpace } from '../../blobs/full-disk.ts';
import { run, wait, type Flow } from '../../flow.ts';
import { editableItemOf } from '../editable-item.ts';
import { SHARE_LOST } from '../share-guard.ts';
import { SAMPLE_MS, type SpaceWatch } from '../share-space.ts';
import {
  blamedShare,
  mayRemoveDirectory,
  writesNothing,
  writtenShares,
  type WriteFacts,
} from '../share-writes.ts';
import { withResultWarnings } from '../unfinished-results.ts';
import type { Preparation, PreparationStep, StepResult } from './step.ts';

/** A test write would be a large part of the work of a shorter item. */
const TESTED_MS_MIN = 500;
/** A full share stays full this long before a restore, so that the other nodes see it too. */
const SHOWN_FULL_MS = 2 * SAMPLE_MS;

export const shareWritesStep: PreparationStep = {
  // A publisher checks its own writes.
  applies: ({ execution: { spec }, refs }, { context }) =>
    context.ports.shares?.items !== undefined &&
    refs.some(({ share }) => share !== undefined) &&
    spec.publishes === undefined &&
    !writesNothing(spec),

  *prepare(execution, preparation): Flow<StepResult> {
    const { found } = preparation;
    const writes = new ShareWrites(execution, preparation);
    preparation.hold(() => writes.release());
    const item = editableItemOf(execution, found.shares!.uses);
    const error = yield* writes.begin(item?.share);
    if (error !== undefined) return { error: { code: SHARE_LOST, message: error.message } };
    return {
      execution,
      // The next item may need the space of this one's original.
      keepsSlot: item !== undefined,
      wrap: (next) => ({
        ...next,
        done: (outcome) => run(writes.judge(outcome), { done: next.done }),
      }),
    };
  },
};

class ShareWrites {
  readonly #execution: Execution;
  readonly #preparation: Preparation;
  readonly #names: readonly string[];
  readonly #startedAt: number;
  #watch: SpaceWatch | undefined;
  #hold: ItemHold | undefined;

  constructor(execution: Execution, preparation: Preparation) {
    const { uses } = preparation.found.shares!;
    const paths = [...uses.map(({ share }) => share), ...(preparation.found.results?.paths ?? [])];
    this.#execution = execution;
    this.#preparation = preparation;
    this.#names = [...new Set(paths.map(({ name }) => name))];
    this.#startedAt = preparation.tools.context.now();
  }

  *begin(item: SharePath | undefined): Flow<Error | undefined> {
    const { context, shares } = this.#preparation.tools;
    const { runId, fence, spec } = this.#execution;
    // An old measurement would make a share that is full already seem to fill up.
    yield* wait((done) => shares.space.measure(this.#names, done));
    this.#watch = shares.space.watch(this.#names);
    if (item === undefined) return undefined;
    const hold = { id: `${runId} ${fence}`, item, mayRemoveDirectory: mayRemoveDirectory(spec) };
    this.#hold = hold;
    return yield* wait<Error | undefined>((done) => context.ports.shares!.items!.hold(hold, done));
  }

  /** Closing a replaced item frees its space, so the other executions first learn if there was none. */
  release(): void {
    const { context, shares } = this.#preparation.tools;
    const hold = this.#hold;
    this.#hold = undefined;
    this.#watch?.stop();
    if (hold !== undefined)
      context.ports.shares!.items!.release(hold, (space) =>
        shares.space.measured(hold.item.name, space),
      );
  }

  *judge(outcome: Outcome): Flow<Outcome> {
    // The item may already have started elsewhere.
    if (outcome.error?.code === 'MODULE_FENCED') return outcome;
    const facts = yield* this.#facts();
    const share = blamedShare(facts);
    const why = share === undefined ? this.#whyDiskFull(outcome, facts) : `share ${share} was full`;
    if (why === '') {
      this.release();
      return outcome;
    }
    const isItemChanged = facts.item !== undefined && facts.item.change.type !== 'none';
    const restored = isItemChanged ? [yield* this.#restore(share)] : [];
    const { results } = this.#preparation.found;
    const renamed = results === undefined ? [] : yield* results.setAside(outcome.ok);
    this.release();
    const mayRunAgain = share === undefined && !isItemChanged && !this.#execution.spec.effectful;
    const failure = mayRunAgain ? requeuedForSpace : failedForSpace;
    return withResultWarnings(outcome.ok ? failure(outcome, why) : outcome, [
      ...(outcome.ok || restored.length + renamed.length === 0 ? [] : [why]),
      ...restored,
      ...renamed,
    ]);
  }

  *#facts(): Flow<WriteFacts> {
    const { tools, found } = this.#preparation;
    const { context, shares } = tools;
    const hold = this.#hold;
    const item = hold && {
      path: hold.item,
      change: yield* wait<ItemChange>((done) => context.ports.shares!.items!.change(hold, done)),
    };
    const written = found.results === undefined ? [] : yield* found.results.written();
    const change = item?.change;
    const isOriginalAtStake = change?.type === 'edited' || change?.type === 'removed';
    const isTested = isOriginalAtStake || context.now() - this.#startedAt >= TESTED_MS_MIN;
    const hasWritten = writtenShares({ item, written }).size > 0;
    const tested = isTested && hasWritten ? (written[0] ?? item?.path) : undefined;
    yield* wait((done) => shares.space.measure(this.#names, done, tested));
    if (isOriginalAtStake && hasWritten) this.#watch!.freed(hold!.item.name, change.freedBytes);
    return { item, written, shares: this.#watch!.seen() };
  }

  /** A command may write a file in its working directory, and then move it to a share. */
  #whyDiskFull(outcome: Outcome, facts: WriteFacts): string {
    const hasWritten = hasFiles(outcome) || writtenShares(facts).size > 0;
    return hasWritten && facts.item ? (this.#execution.whyDiskFull?.(outcome) ?? '') : '';
  }

  /** Returns a clause that says what has become of the item. */
  *#restore(fullShare: string | undefined): Flow<string> {
    const { context, shares } = this.#preparation.tools;
    const hold = this.#hold!;
    const { name } = hold.item;
    const ended = fullShare === name ? shares.stopEdits(this.#execution.runId, name) : undefined;
    if (fullShare !== undefined) yield* wait((done) => void context.after(SHOWN_FULL_MS, done));
    const { problem, kept } = yield* wait<RestoredItem>((done) =>
      context.ports.shares!.items!.restore(hold, done),
    );
    yield* wait((done) => shares.space.measure([name], done));
    ended?.();
    const item = sharePathText(hold.item);
    return [
      problem === '' ? `${item} was restored` : `${item} was not restored: ${problem}`,
      ...kept.map((backup) => `the file that had replaced it was renamed to ${backup}`),
    ].join('; ');
  }
}
