/** Stores a module's summary as a part of its log, with which it is copied, reused and retained. */
import type { Outcome } from '../../core/cell/spec/types.ts';
import { errorMessage } from '../../errors.ts';
import type { BlobFileStore } from './files.ts';
import { withRemark } from './outcome.ts';
import { storedLog } from './service-logs.ts';

/**
 * Never rejects, because a missing summary does not fail a module.
 * @param recorded The outcome, once its log is stored.
 */
export async function storeSummary(
  recorded: Promise<Outcome>,
  text: string,
  shelf: BlobFileStore,
): Promise<Outcome> {
  const outcome = await recorded;
  try {
    const [log, { cid, size }] = await Promise.all([
      storedLog(outcome, shelf),
      shelf.takeBytes(Buffer.from(text)),
    ]);
    return { ...outcome, log: { ...log, summary: { cid, size } } };
  } catch (error) {
    return withRemark(outcome, `the summary could not be stored: ${errorMessage(error)}`);
  }
}
