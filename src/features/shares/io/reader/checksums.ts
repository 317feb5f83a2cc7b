/** Remembers the digests of files, so that the checks around each execution need not read them. */
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { SHARE_CHECKSUMS_MAX } from '../limits.ts';
import type { Entry, ShareView } from './share-view.ts';

/** From this size, waiting for a tick of the clock is cheaper than reading the file again. */
const AWAITED_BYTES_MIN = 8 * 1024 * 1024;

interface Known {
  /** Until this time, a write could still leave the file's change time as it is. */
  readonly settlesAt: number;
  /** Resolves to undefined if the reading fails or is cancelled. */
  digest?: Promise<string | undefined>;
}

/** The files by `Entry.identity`. The older generation is dropped when the newer one is full. */
let [newer, older] = [new Map<string, Known>(), new Map<string, Known>()];

/** @param mustRead Whether to read the file even if its digest is known. */
export async function checksumOf(view: ShareView, file: Entry, mustRead: boolean): Promise<string> {
  if (!view.hasChangeTime(file)) return digestOf(view, file);
  const now = performance.now();
  const known = knownOf(file, now);
  for (let tried = mustRead ? known.digest : undefined; tried !== known.digest;) {
    tried = known.digest;
    const digest = await tried;
    if (digest !== undefined) return digest;
  }
  const waitMs = known.settlesAt - now;
  if (waitMs > 0 && file.size < AWAITED_BYTES_MIN) return digestOf(view, file);
  const reading = digestOf(view, file, waitMs);
  known.digest = reading.catch(() => undefined);
  return reading;
}

function knownOf({ identity, tickMs }: Entry, now: number): Known {
  const known = newer.get(identity) ?? older.get(identity) ?? { settlesAt: now + tickMs };
  if (newer.size >= SHARE_CHECKSUMS_MAX) [newer, older] = [new Map(), newer];
  newer.set(identity, known);
  return known;
}

async function digestOf(view: ShareView, file: Entry, waitMs = 0): Promise<string> {
  if (waitMs > 0) await sleep(waitMs);
  const content = createHash('sha256');
  await view.read(file, (bytes) => content.update(bytes));
  return content.digest('hex');
}
