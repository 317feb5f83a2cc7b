/** The messages between a node and its submission threads. */
import type { OfferedNode } from '../../core/plan/explain/unplaceable.ts';
import { errorCodes, isSkeinError, SkeinError, type ErrorCode } from '../../errors.ts';
import type { Registration } from '../../pipeline/compile/registration.ts';
import type { EncodedSpec } from '../../protocol/spec-codec.ts';
import type { PipelineCheckJson } from '../views/pipelines.ts';
import type { Compilation } from '../../features/repositories/io/git/compile-commit.ts';
import type { SubmissionStore } from '../../io/submissions/compile-text.ts';

export type ToThread =
  | { readonly type: 'read' | 'trigger' | 'commit'; readonly body: Uint8Array }
  /**
   * A request to validate a pipeline without submitting it. `nodes` lists the nodes that could run
   * its modules.
   */
  | { readonly type: 'check'; readonly body: Uint8Array; readonly nodes: readonly OfferedNode[] }
  | { readonly type: 'placed'; readonly id: number; readonly result: Result<unknown> };

export type FromThread =
  | {
      readonly type: 'done';
      readonly result: Result<EncodedSpec | PipelineCheckJson | Registration | Compilation>;
    }
  /** A request to the main thread, which owns the blob store. */
  | {
      readonly type: 'place';
      readonly id: number;
      readonly method: StoreMethod;
      readonly argument: unknown;
    };

/**
 * The store methods that a submission thread can call on the main thread. Those for known files
 * are excluded, because a pipeline submitted over the network has no local source directory.
 */
export type StoreMethod =
  | Exclude<keyof SubmissionStore, 'putKnown' | 'knownMentions' | 'shares'>
  | 'listShares'
  | 'readShare'
  | 'shareMounts';

export type Result<T> =
  | { readonly ok: true; readonly value: T }
  | {
      readonly ok: false;
      /** The error code, or '' if the error is not a SkeinError. */
      readonly code: ErrorCode | '';
      readonly message: string;
      readonly data: Record<string, unknown>;
      readonly stack: string;
    };

export function failed(error: unknown): Extract<Result<never>, { ok: false }> {
  const { message, stack = '' } = error instanceof Error ? error : new Error(String(error));
  return isSkeinError(error)
    ? { ok: false, code: error.code, message, data: plainData(error.data), stack }
    : { ok: false, code: '', message, data: {}, stack };
}

/** Keeps only the JSON-serialisable part of an error's data. */
function plainData(data: Readonly<Record<string, unknown>>): Record<string, unknown> {
  return JSON.parse(JSON.stringify(data)) as Record<string, unknown>;
}

/** Returns the value of a result, or rethrows the error from the other thread. */
export function valueOf<T>(result: Result<T>): T {
  if (result.ok) return result.value;
  const { code, message, data, stack } = result;
  if (code !== '' && code in errorCodes) throw new SkeinError(code, message, data);
  throw Object.assign(new Error(message), { stack });
}
