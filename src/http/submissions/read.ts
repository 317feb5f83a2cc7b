/**
 * Parses a submission from JSON into a validated run specification. This code runs on any thread.
 */
import { parse } from 'secure-json-parse';
import { usesShares } from '../../core/cell/spec/shares/uses-shares.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { withWrittenParams } from '../../core/lib/spelled-numbers.ts';
import { errorMessage, SkeinError } from '../../errors.ts';
import { decodeText } from '../../pipeline/text/decode-text.ts';
import { withOverrides } from '../../pipeline/compile/policy.ts';
import { checked } from '../server/problem.ts';
import { submitBodySchema } from '../server/schemas.ts';
import { encodedSpec, type EncodedSpec } from '../../protocol/spec-codec.ts';
import {
  PIPELINE_INLINE_LENGTH_MAX,
  SUBMISSION_INLINE_BYTES_MAX,
} from '../../io/submissions/limits.ts';
import type { CompileText } from '../../io/submissions/compile-text.ts';

export interface EncodedSubmission extends EncodedSpec {
  /** Set if the sender has listed files on a share at an unknown time. */
  readonly hasOldListing?: true;
  /** The warnings about the run's tables. They need a `foreach`, so a thread always reads them. */
  readonly warnings?: readonly string[];
}

export interface SubmissionParsers {
  readonly compile: CompileText;
  readonly readElsewhere?: ((body: Uint8Array<ArrayBuffer>) => Promise<EncodedSpec>) | undefined;
}

/**
 * Matches the features that can make a short pipeline slow to compile: `matrix` and `foreach`,
 * functions that build values, and YAML aliases. It also matches backslashes, because an escape
 * sequence could disguise any of these.
 */
const mayExpand = /matrix|foreach|json|format|join|[*\\]/i;

/**
 * Parses a submission. Small ones are parsed on this thread, because a round trip to a worker would
 * take longer.
 * @throws SkeinError as `specOfSubmission` does
 */
export async function readSubmission(
  bytes: Uint8Array<ArrayBuffer>,
  { compile, readElsewhere }: SubmissionParsers,
): Promise<RunSpec | EncodedSubmission> {
  if (readElsewhere !== undefined && bytes.byteLength > SUBMISSION_INLINE_BYTES_MAX)
    return readElsewhere(bytes);
  const body = parseSubmission(bytes);
  const { pipeline, local } = (body ?? {}) as Readonly<Record<string, unknown>>;
  if (
    readElsewhere !== undefined &&
    typeof pipeline === 'string' &&
    (pipeline.length > PIPELINE_INLINE_LENGTH_MAX ||
      local !== undefined ||
      mayExpand.test(pipeline))
  )
    return readElsewhere(bytes);
  const spec = await specOfSubmission(body, compile);
  return hasOldListing(body, spec) ? encodedSubmission(body, spec) : spec;
}

/** Encodes the result of `specOfSubmission`. */
export function encodedSubmission(body: unknown, spec: RunSpec): EncodedSubmission {
  return { ...encodedSpec(spec), ...(hasOldListing(body, spec) && { hasOldListing: true }) };
}

function hasOldListing(body: unknown, spec: RunSpec): boolean {
  const { pipeline, justListed } = body as Readonly<Record<string, unknown>>;
  return pipeline === undefined && justListed !== true && usesShares(spec);
}

/** @throws SkeinError REQUEST_INVALID */
export function parseSubmission(bytes: Uint8Array): unknown {
  if (bytes.byteLength === 0) return undefined;
  const decoded = decodeText(bytes);
  if ('fault' in decoded) throw new SkeinError('REQUEST_INVALID', `The body ${decoded.fault}`);
  try {
    const body = parse(decoded.text) as { readonly pipeline?: unknown } | null;
    return typeof body?.pipeline === 'string' ? withWrittenParams(body, decoded.text) : body;
  } catch (error) {
    const message = errorMessage(error);
    throw new SkeinError('REQUEST_INVALID', `The body is not valid JSON: ${message.slice(0, 300)}`);
  }
}

/** @throws SkeinError REQUEST_INVALID, and the errors of `compile`. */
export async function specOfSubmission(body: unknown, compile: CompileText): Promise<RunSpec> {
  const submission = checked(submitBodySchema, body, 'The body');
  if ('spec' in submission) return submission.spec;
  const { pipeline, file = 'pipeline.yaml', params = {}, from, local } = submission;
  return withOverrides(await compile(pipeline, file, params, from, local), submission);
}
