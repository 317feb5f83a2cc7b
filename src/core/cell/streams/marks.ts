/**
 * The marks of delivered results. A mark is a part of its outcome, so it follows that result through
 * snapshots and merges, and disappears with it.
 */
import { own } from '../../lib/own.ts';
import type { DeliveryMark, Outcome } from '../spec/run-types.ts';
import { specOf } from '../state/accessors.ts';
import { isDelivered, isSpent, isUnchecked } from '../state/files/delivery.ts';
import { editModule } from '../state/mutate.ts';
import { isFinal, isRunFinal, type CellState, type ModuleRecord } from '../state/state.ts';
import { streamedOutputs } from './receivers.ts';

/** Records that the receiver of these outputs of an item has them. */
export function markDelivered(
  state: CellState,
  item: ModuleRecord,
  outputs: readonly string[],
): void {
  const { delivery } = item.outcome!;
  setDelivery(state, item, {
    at: state.now,
    outputs: [...new Set([...(delivery?.outputs ?? []), ...outputs])].sort(),
    unchecked: (delivery?.unchecked ?? []).filter((output) => !outputs.includes(output)),
  });
}

/** Takes the marks of the other side of a partition, if both sides have the same result. */
export function keepDelivery(state: CellState, item: ModuleRecord, theirs: ModuleRecord): void {
  const { outcome } = item;
  const other = theirs.outcome;
  if (outcome === null || other?.delivery === undefined || item.phase !== theirs.phase) return;
  const outputs = other.delivery.outputs.filter(
    (output) =>
      !isUnchecked(other, output) &&
      (!isSpent(outcome, output) || isUnchecked(outcome, output)) &&
      own(outcome.files, output)?.cid === own(other.files, output)?.cid,
  );
  const hasNoFiles = other.delivery.outputs.length === 0 && outcome.files === undefined;
  if (outputs.length > 0 || (hasNoFiles && outcome.delivery === undefined))
    markDelivered(state, item, outputs);
}

/**
 * Has a round check the published files of an item again after a merge, because a round on the
 * other side may have written another result over them.
 */
export function doubtPublication(state: CellState, item: ModuleRecord): void {
  const delivery = item.outcome?.delivery;
  if (delivery === undefined || item.run.summary || isRunFinal(item.run.phase)) return;
  const doubtful = streamedOutputs(item.run.spec)
    .filter(
      ({ producer, publisher }) =>
        producer === item.template && !isFinal(item.run.modules[publisher]!.phase),
    )
    .map(({ output }) => output);
  const unchecked = delivery.outputs.filter(
    (output) => doubtful.includes(output) || delivery.unchecked.includes(output),
  );
  if (unchecked.length > delivery.unchecked.length)
    setDelivery(state, item, { ...delivery, unchecked });
}

function setDelivery(state: CellState, item: ModuleRecord, delivery: DeliveryMark): void {
  editModule(state, item).outcome = { ...item.outcome!, delivery };
  if (isDelivered(item)) item.run.unconfirmed.delete(item.index);
}

/**
 * Returns the outcome with which an item reuses a result. Spent files stay spent if this run only
 * publishes them too, and a round then checks the share. Otherwise the run needs the files, and
 * rebuilds them if they are gone.
 * @param source The outcome of the earlier run.
 */
export function withInheritedDelivery(
  item: ModuleRecord,
  outcome: Outcome,
  source: Outcome,
): Outcome {
  if (source.delivery === undefined) return outcome;
  const { delivery: _delivery, ...unmarked } = outcome;
  // The user has the files of `skein exec`, and the rerun of a batch must not repeat those items.
  if (specOf(item).invocation !== undefined) return { ...unmarked, delivery: source.delivery };
  const published = streamedOutputs(item.run.spec).filter(
    ({ producer }) => producer === item.template,
  );
  const { at, outputs } = source.delivery;
  if (!outputs.every((output) => published.some((one) => one.output === output))) return unmarked;
  return { ...unmarked, delivery: { at, outputs, unchecked: outputs } };
}
