/**
 * Decides which call an unhandled error in a pooled process belongs to. A call may leave work
 * behind, such as a connection pool, so the call that is running need not be the one at fault.
 */
import { AsyncLocalStorage, executionAsyncResource } from 'node:async_hooks';
import { sentence } from '../../../core/cell/spec/sentences.ts';

/** Everything that a call leaves behind refers to this, so it holds none of the call's data. */
export interface CallOrigin {
  readonly module: string;
  readonly runId: string;
  /** While it is `writing`, the function has returned, but its output files may be incomplete. */
  phase: 'running' | 'writing' | 'returned';
}

export type UnhandledKind = 'rejection' | 'exception';

/** The call that started the work in progress. There is none for work that an import started. */
export const callOrigins = new AsyncLocalStorage<CallOrigin>();

/** Unlike a connection, these resources run only the callback with which they were created. */
const UNSHARED_RESOURCES = new Set(['Timeout', 'Immediate', 'FSReqCallback']);

/** Whether the error that is being handled fails the current call. Otherwise it is a warning. */
export function failsCall(kind: UnhandledKind, current: CallOrigin): boolean {
  const origin = callOrigins.getStore();
  if (kind === 'rejection') return origin === current && current.phase === 'running';
  if (current.phase === 'returned') return false;
  if (origin === current || origin === undefined) return true;
  // An earlier call's connection also runs this call's callbacks. After one of those has thrown,
  // this call would wait until its timeout.
  return !UNSHARED_RESOURCES.has(executionAsyncResource().constructor?.name);
}

/** Returns the warning for the error that is being handled, which names the call at fault. */
export function unhandledWarning(why: string, current: CallOrigin | undefined): string {
  const origin = callOrigins.getStore();
  if (origin === undefined) return sentence('unhandledError', { when: 'in the background', why });
  const call =
    origin === current ? 'the function' : `module ${origin.module} of run ${origin.runId}`;
  return sentence('unhandledError', { when: `after ${call} returned (missing \`await\`?)`, why });
}
