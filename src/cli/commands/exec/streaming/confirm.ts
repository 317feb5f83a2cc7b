/**
 * Tells the cluster which items are saved here, so that it drops their files. Everything about such
 * an item is synced first, because the cluster's copies may be the only others.
 */
import { Client } from '../../../../client/client.ts';
import type { AwaitingItem } from '../../../../http/routes/deliveries.ts';
import type { CliIo } from '../../../io.ts';
import { Batch } from '../batches/batch.ts';
import type { Delivery } from '../delivery/results.ts';
import { isSpooled, OrderedStdout } from '../delivery/stdout.ts';
import { asNotDurable, syncResults } from '../delivery/sync-results.ts';

/** How long a command that is about to end or to start another run waits for the cluster. */
const LAST_CONFIRMATION_MS = 5000;

export interface BatchReceiver {
  readonly io: CliIo;
  readonly client: Client;
  readonly batch: Batch;
  readonly delivery: Delivery;
  readonly stdout?: OrderedStdout;
}

/** Whether this host has all that an item has left in the cluster. */
export function isSaved(
  { batch, stdout }: BatchReceiver,
  number: number,
  { hasSucceeded }: AwaitingItem,
): boolean {
  const ended = batch.ended.get(number);
  if (ended?.hasSucceeded !== hasSucceeded) return false;
  if (ended.stdout === undefined || stdout?.isDiscarded === true) return true;
  return batch.written.has(number) || isSpooled(batch, ended.stdout);
}

/** @throws SkeinError OPTION_INVALID if the results or the batch's record cannot be synced */
export async function syncSaved({ io, batch, delivery }: BatchReceiver): Promise<void> {
  await syncResults(io, delivery);
  await batch.journal!.sync().catch(asNotDurable);
}

export async function confirm(
  { client, batch }: BatchReceiver,
  run: string,
  saved: readonly AwaitingItem[],
  signal?: AbortSignal,
): Promise<void> {
  const items = saved.map(({ module, hasSucceeded }) => ({ module, hasSucceeded }));
  const body = { requestKey: batch.runs.get(run)!.requestKey!, items };
  await client.call('POST /api/v1/runs/{run}:confirm', { run, body, isRepeatable: true, signal });
}

/**
 * Confirms the remaining items of a run that has ended. If that fails, their files only stay until
 * they expire or are evicted.
 */
export async function confirmRest(receiver: BatchReceiver, run: string): Promise<void> {
  const { client, batch } = receiver;
  const { layout, requestKey } = batch.runs.get(run)!;
  if (requestKey === undefined) return;
  const numbers = new Map(layout.tasks.map(({ module, number }) => [module, number]));
  try {
    const { awaiting } = await client.call('GET /api/v1/runs/{run}/delivery', {
      run,
      isOptional: true,
    });
    const saved = awaiting.filter((item) => {
      const number = numbers.get(item.name)!;
      return batch.ended.get(number)?.runId === run && isSaved(receiver, number, item);
    });
    if (saved.length === 0) return;
    await syncSaved(receiver);
    await confirm(receiver, run, saved, AbortSignal.timeout(LAST_CONFIRMATION_MS));
  } catch {
    // Nothing depends on it.
  }
}
