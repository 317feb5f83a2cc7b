/** Describes the ways in which a connection fails. */
import { isSkeinError, SkeinError } from '../../errors.ts';
import type { FailureFacts } from '../retry/failure.ts';
import { TlsRefusal } from './tls.ts';

/** A node did not respond within the timeout. */
export class Silence extends Error {}

/** Returns the error for a connection that failed before the response began. */
export function socketError(cause: unknown, mayBeDelivered: boolean): SkeinError {
  if (isSkeinError(cause)) return cause;
  const reason = reasonOf(cause);
  const facts = {
    reason,
    answered: isClosed(cause),
    mayBeDelivered,
    ...(cause instanceof TlsRefusal && { hint: cause.hint }),
  } satisfies FailureFacts;
  return new SkeinError('API_UNREACHABLE', reason, facts, { cause });
}

/** Returns the error for a connection that failed within a body. */
export function brokenError(when: string, cause: unknown): SkeinError {
  const message = `The connection broke ${when} (${reasonOf(cause)})`;
  return new SkeinError('API_UNREACHABLE', message, { answered: true }, { cause });
}

/**
 * Whether the connection was accepted and then dropped, as happens while a node starts or stops.
 */
export function isClosed(error: unknown): boolean {
  const { code } = (error ?? {}) as { code?: string };
  return code === 'EPIPE' || code === 'ECONNRESET';
}

function reasonOf(error: unknown): string {
  if (isClosed(error)) return 'connection closed, the node may be starting or stopping';
  const { code, message } = (error ?? {}) as { code?: string; message?: string };
  if (code === 'ECONNREFUSED' || code === 'ENOENT') return 'nothing is listening';
  return message === undefined || message === '' ? (code ?? 'unknown error') : message;
}
