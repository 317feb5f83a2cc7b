/** Makes what `skein exec` has delivered durable, where the cluster may have no second copy. */
import { errorMessage, usageError } from '../../../../errors.ts';
import type { CliIo } from '../../../io.ts';
import { syncDescriptor } from './durable-paths.ts';
import type { Delivery } from './results.ts';
import { outputFileOf } from './stdout.ts';

/**
 * Syncs the delivered files, and standard output if that is a file.
 * @throws SkeinError OPTION_INVALID
 */
export async function syncResults(io: CliIo, delivery: Delivery): Promise<void> {
  await delivery.sync().catch(asNotDurable);
  if (outputFileOf(io) !== undefined)
    await syncDescriptor(io.stdout.descriptor!).catch(asNotDurable);
}

export function asNotDurable(error: unknown): never {
  throw usageError(`the results cannot be saved durably: ${errorMessage(error)}`);
}
