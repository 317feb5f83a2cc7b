/** The parts of an outcome that make up its log: the tail, the blob and the index. */
import type { Cid } from '../../lib/ids.ts';
import type { EarlierExecution, LogRef, Outcome } from '../spec/types.ts';

type Printed = Pick<Outcome, 'tail' | 'logIndex'>;

/** Returns the log of an outcome in the form that an earlier execution keeps. */
export function logOf({
  tail,
  log,
  logIndex,
}: Outcome): Pick<EarlierExecution, 'tail' | 'log' | 'logIndex'> {
  return { tail, log: log ?? null, ...(logIndex === undefined ? {} : { logIndex }) };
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

/** Returns the blobs of a log: its output, its index if that has a blob, and its services' logs. */
export function blobsOfLog(
  log: LogRef | null | undefined,
): readonly { readonly cid: Cid; readonly size: number }[] {
  if (log === null || log === undefined) return [];
  const services = (log.services ?? []).flatMap((service) => blobsOfLog(service.log));
  return [log, ...(log.index === undefined ? [] : [log.index]), ...services];
}
