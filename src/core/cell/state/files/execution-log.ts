/** The parts of an outcome that make up its log: the tail, the blob and the index. */
import type { Cid } from '../../../lib/ids.ts';
import { blobsOfOutcome, type BlobRef } from '../../spec/files/files.ts';
import type { EarlierExecution, LogRef, Outcome } from '../../spec/types.ts';
import { utf8Length } from '../../../lib/json-text.ts';
import { TAIL_LENGTH_MAX } from '../../spec/limits.ts';
import type { ModuleRecord } from '../state.ts';

export type Printed = Pick<Outcome, 'tail' | 'logIndex' | 'packedLog'>;

/** Returns the log of an outcome in the form that an earlier execution keeps. */
export function logOf({
  tail,
  log,
  logIndex,
  packedLog,
}: Outcome): Pick<EarlierExecution, 'log' | keyof Printed> {
  return {
    tail,
    log: log ?? null,
    ...(logIndex === undefined ? {} : { logIndex }),
    ...(packedLog && { packedLog }),
  };
}

/** Returns how much of a log is stored in the state. It counts against the run's `tailsLength`. */
export function storedLength(printed: Printed | null): number {
  return printed === null ? 0 : printed.tail.length + (printed.logIndex?.length ?? 0);
}

/** Drops the parts of a log that are stored in the state. */
export function withoutTail<T extends Printed>(printed: T): T {
  const { logIndex: _index, ...rest } = printed;
  return { ...rest, tail: '' } as T;
}

/** Returns the blobs of a log: its output, and any index, summary and logs of services. */
export function blobsOfLog(
  log: LogRef | null | undefined,
): readonly { readonly cid: Cid; readonly size: number }[] {
  if (log === null || log === undefined) return [];
  const services = (log.services ?? []).flatMap((service) => blobsOfLog(service.log));
  return [log, log.index, log.summary, ...services].filter((blob) => blob !== undefined);
}

/** Returns the blobs of an outcome's files and of its log. */
export function blobsOfResult(outcome: Pick<Outcome, 'files' | 'log'>): BlobRef[] {
  const log = blobsOfLog(outcome.log).map(({ cid }) => ({ cid, tree: false }));
  return [...blobsOfOutcome(outcome), ...log];
}

/** Returns the end of a text, without half of a surrogate pair at its start. */
export function lastCharacters(text: string, lengthMax: number): string {
  return text.length <= lengthMax ? text : text.slice(-lengthMax).replace(/^[\uDC00-\uDFFF]/, '');
}

/** Returns the `tail` of an outcome for a log of `bytes` bytes that ends with `text`. */
export function tailOfLog(text: string, bytes: number): string {
  if (text.length <= TAIL_LENGTH_MAX && utf8Length(text) >= bytes) return text;
  const marker = (cut: number): string => `[${cut} bytes cut]\n`;
  const kept = lastCharacters(text, TAIL_LENGTH_MAX - marker(bytes).length);
  return marker(Math.max(0, bytes - utf8Length(kept))) + kept;
}

/** Returns the `tail` for a worker's execution that ends without a result, or ''. */
export function workerTail({ workerClaim }: ModuleRecord): string {
  return workerClaim === null ? '' : tailOfLog(workerClaim.logTail, workerClaim.logBytes);
}
