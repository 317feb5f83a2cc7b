/** What a node and a thread that reads submissions say to each other. */
import type { OfferedNode } from '../../core/plan/explain/unplaceable.ts';
import { errorCodes, isSkeinError, SkeinError, type ErrorCode } from '../../errors.ts';
import type { EncodedSpec } from '../../protocol/spec-codec.ts';
import type { PipelineCheckJson } from '../http/views/pipelines.ts';
import type { SubmissionPlace } from './compile-text.ts';

export type ToThread =
  | { readonly type: 'read'; readonly body: Uint8Array }
  /** A pipeline is looked at and not submitted. @param nodes that could take its modules. */
  | { readonly type: 'check'; readonly body: Uint8Array; readonly nodes: readonly OfferedNode[] }
  | { readonly type: 'placed'; readonly id: number; readonly result: Result<unknown> };

export type FromThread =
  | { readonly type: 'done'; readonly result: Result<EncodedSpec | PipelineCheckJson> }
  /** Files are the node's affair. */
  | {
      readonly type: 'place';
      readonly id: number;
      readonly method: PlaceMethod;
      readonly argument: unknown;
    };

/** Text that comes over the network names no files beside it. */
export type PlaceMethod = Exclude<keyof SubmissionPlace, 'putKnown'>;

export type Result<T> =
  | { readonly ok: true; readonly value: T }
  | {
      readonly ok: false;
      /** '' for what is no SkeinError. */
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

/** Errors carry what people and programs are shown; anything else in them stays behind. */
function plainData(data: Readonly<Record<string, unknown>>): Record<string, unknown> {
  return JSON.parse(JSON.stringify(data)) as Record<string, unknown>;
}

/** @throws what the other side threw */
export function valueOf<T>(result: Result<T>): T {
  if (result.ok) return result.value;
  const { code, message, data, stack } = result;
  if (code !== '' && code in errorCodes) throw new SkeinError(code, message, data);
  throw Object.assign(new Error(message), { stack });
}
