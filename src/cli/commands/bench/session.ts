/** What the measurements of `skein bench` share. */
import { isSkeinError } from '../../../errors.ts';
import type { Client } from '../../../client/client.ts';

export interface BenchSession {
  readonly client: Client;
  /** Fires on Ctrl-C. A measurement then cleans up and returns early. */
  readonly signal: AbortSignal;
  /** The time limit of one transfer. */
  readonly durationMs: number;
  /** The size limit of one transfer. */
  readonly bytesMax: number;
  /** Receives remarks on what was left out and what affects the figures. */
  readonly notes: string[];
  readonly warn: (text: string) => void;
}

/** Runs a cleanup request. If it fails, a warning says how to clean up by hand. */
export async function cleanUp(
  { warn }: BenchSession,
  command: string,
  perform: () => Promise<unknown>,
): Promise<void> {
  try {
    await perform();
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    warn(`Cleaning up failed (${error.message}). Run: ${command}`);
  }
}

/** Rounds to three significant digits, because further ones would only be noise. */
export function rounded(value: number): number {
  return Number(value.toPrecision(3));
}
