/**
 * The window of results, which pauses the items of a streaming run while its receiver is behind. It
 * only saves space, so the planner applies it and the reducer does not.
 */
import type { LogIndex } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import { own } from '../../lib/own.ts';
import { totalSize } from '../../lib/total-size.ts';
import { blobsOfOutcome } from '../spec/files/files.ts';
import { presentHolders } from '../state/files/copies.ts';
import { isSpent, isUnchecked } from '../state/files/delivery.ts';
import { running, undelivered } from '../state/module-filter.ts';
import { uploadOf } from '../state/requests/uploads.ts';
import {
  countOf,
  isFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../state/state.ts';
import { windowBytes } from './limits.ts';
import { hasReceiver, streamedOutputs, type StreamedOutput } from './receivers.ts';

/** The finished items of a run whose files still take up space in the cluster. */
export interface Backlog {
  readonly items: number;
  readonly bytes: number;
}

const backlogs = new WeakMap<RunRecord, Backlog & { readonly index: LogIndex }>();

/** Returns the items that have ended, and that a receiver has yet to confirm or to find on its share. */
function undeliveredItems(run: RunRecord): ModuleRecord[] {
  return run.streams ? undelivered.modulesOf(run, awaitsReceiver) : [];
}

function awaitsReceiver(item: ModuleRecord): boolean {
  const { run, phase, outcome } = item;
  if (item.item === -1 || outcome === null) return false;
  if (run.spec.delivers === true)
    return (phase === 'succeeded' || phase === 'failed') && outcome.delivery === undefined;
  const isDue = ({ output }: StreamedOutput): boolean =>
    own(outcome.files, output) !== undefined &&
    (!isSpent(outcome, output) || isUnchecked(outcome, output));
  return phase === 'succeeded' && outputsOfItem(item, streamedOutputs(run.spec)).some(isDue);
}

function outputsOfItem(
  { template }: ModuleRecord,
  outputs: readonly StreamedOutput[],
): StreamedOutput[] {
  return outputs.filter(({ producer }) => producer === template);
}

/** Returns the items that have ended, and that the client has not confirmed. */
export function awaitingClient(run: RunRecord): ModuleRecord[] {
  return run.spec.delivers === true ? undeliveredItems(run) : [];
}

/** Whether a round could check some reused results against the share now. */
export function hasUncheckedOutputs(
  state: CellState,
  run: RunRecord,
  outputs: readonly StreamedOutput[],
): boolean {
  return undeliveredItems(run).some(
    (item) =>
      outputsOfItem(item, outputs).some(({ output }) => isUnchecked(item.outcome!, output)) &&
      !isUnreachable(state, item),
  );
}

/** Whether no live node has the files or lists that are stored of an item. */
export function isUnreachable(state: CellState, item: ModuleRecord): boolean {
  return presentHolders(state, item).length === 0 && blobsOfOutcome(item.outcome).length > 0;
}

/** Counts only the files that can be delivered now, because lost ones must be made again first. */
export function backlogOf(
  state: CellState,
  run: RunRecord,
  outputs: readonly StreamedOutput[] = streamedOutputs(run.spec),
): Backlog {
  const open = outputs.filter(({ publisher }) => !isFinal(run.modules[publisher]!.phase));
  let [items, bytes] = [0, 0];
  for (const item of undeliveredItems(run)) {
    const outcome = item.outcome!;
    const names =
      run.spec.delivers === true
        ? Object.keys(outcome.files ?? {})
        : outputsOfItem(item, open).map(({ output }) => output);
    const files = names.flatMap((name) =>
      isSpent(outcome, name) ? [] : (own(outcome.files, name) ?? []),
    );
    if (files.length === 0 || presentHolders(state, item).length === 0) continue;
    items++;
    bytes += totalSize(files);
  }
  return { items, bytes };
}

/** Like `backlogOf`, but memoised. The reducer must not use this, because it is not updated within an entry. */
export function currentBacklog(state: CellState, run: RunRecord): Backlog {
  const known = backlogs.get(run);
  if (known?.index === state.appliedIndex) return known;
  const backlog = { ...backlogOf(state, run), index: state.appliedIndex };
  backlogs.set(run, backlog);
  return backlog;
}

export function clusterSlots({ sessions }: CellState): number {
  let slots = 0;
  for (const { capabilities } of sessions.values()) slots += capabilities.slots;
  return Math.max(1, slots);
}

function countRunningItems(run: RunRecord): number {
  return running.modulesOf(run, (item) => item.phase === 'claimed' && hasReceiver(item)).length;
}

/** Whether a backlog is as large as the window allows. */
export function fillsWindow(state: CellState, run: RunRecord, { items, bytes }: Backlog): boolean {
  if (run.itemsMax > 0 && items >= run.itemsMax) return true;
  return items >= clusterSlots(state) && bytes > windowBytes(run);
}

/** What the entries that are not applied yet will do to a run. */
export interface PendingClaims {
  /** The change to its number of claims. */
  readonly claims: number;
  /** The number of new claims. */
  readonly starts: number;
}

/** Whether no further item of a run may start until earlier ones are delivered. */
export function isWindowFull(
  state: CellState,
  run: RunRecord,
  pending: PendingClaims = { claims: 0, starts: 0 },
): boolean {
  if (!run.streams || mutant(state.hooks, 'result-window-ignored')) return false;
  // These results have left their slots, and are not in the backlog yet.
  if (run.awaitingCopies >= clusterSlots(state)) return true;
  const backlog = currentBacklog(state, run);
  const isAtLimit =
    run.itemsMax > 0 && countRunningItems(run) + pending.starts + backlog.items >= run.itemsMax;
  if (!isAtLimit && !fillsWindow(state, run, backlog)) return false;
  // Results that wait for other items could otherwise keep those items from ever running.
  const isIdle = countOf(run, 'claimed') + pending.claims <= 0;
  return !(isIdle && uploadOf(state, run.requestKey)?.awaitsItems === true);
}

/** Whether a running item has the space that its run's other items would use. */
export function runsAlone(state: CellState, { run }: ModuleRecord): boolean {
  if (countRunningItems(run) > 1) return false;
  return backlogOf(state, run).items === 0 || uploadOf(state, run.requestKey)?.awaitsItems === true;
}
