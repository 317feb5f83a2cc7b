/**
 * Reads data back before it is recorded or sent. Encoders check nothing, so the decoder alone
 * decides what can be stored. See "One form" in DESIGN.md.
 */
import { ownFailure } from '../core/cell/rules/executions/outcome.ts';
import type { Command, Outcome, ResultItem } from '../core/cell/spec/types.ts';
import { ERROR_MESSAGE_LENGTH_MAX, TAIL_LENGTH_MAX } from '../core/cell/spec/limits.ts';
import { isOpaque } from '../core/lib/values/opaque-json.ts';
import { excerpt } from '../core/text/phrase.ts';
import { errorMessage } from '../errors.ts';
import { readEntireList } from '../records/positional.ts';
import { struct, type StructShape } from '../records/shape.ts';
import { clientRequest, type ClientRequest } from './client-request.ts';
import { commandVariants } from './command-codec.ts';
import { roundTrip } from './encoding/round-trip.ts';
import { codecOf, messageCodecOf, type RecordCodec } from './record-codec.ts';
import { outcomeFields, readOutcome } from './spec-codec.ts';

const NAME_SHOWN_MAX = 100;

const outcomeCodec: RecordCodec<Outcome> = { fields: outcomeFields, read: readOutcome };
const requestCodec = messageCodecOf(clientRequest);

function readBack<T>(codec: RecordCodec<T>, value: T): T {
  return readEntireList(codec, roundTrip(codec.fields(value)));
}

/** Returns why `read` throws, or ''. */
function problemOf(read: () => unknown): string {
  try {
    read();
    return '';
  } catch (error) {
    return errorMessage(error);
  }
}

/** Returns why a value cannot be encoded and decoded again, or ''. */
function readBackProblem<T>(codec: RecordCodec<T>, value: T): string {
  return problemOf(() => readBack(codec, value));
}

/**
 * Returns the result as another node would decode it, or a failure of its module that names what
 * cannot be stored.
 */
export function storableResult(item: ResultItem): ResultItem {
  try {
    return { ...item, outcome: readBackOutcome(item.outcome) };
  } catch {
    return { ...item, outcome: shortenedOrFailed(item.outcome) };
  }
}

function shortenedOrFailed(outcome: Outcome): Outcome {
  const shortened = withShortTexts(outcome);
  const problem = outcomeProblem(shortened);
  if (problem === '') return readBackOutcome(shortened);

  // The failure keeps the log, the times and all else that can be stored.
  const blank = ownFailure('', '');
  let kept = blank;
  let culprit: string | undefined;
  for (const [field, value] of Object.entries(shortened)) {
    if (outcomeProblem({ ...blank, [field]: value }) === '') kept = { ...kept, [field]: value };
    else culprit ??= describeField(field, value);
  }
  const message = `${culprit ?? 'the result'} cannot be stored: ${problem}`;
  return readBackOutcome(withOutputError(kept, message));
}

/** Drops an outcome's values and fails it. An earlier error keeps its code. */
export function withOutputError(outcome: Outcome, message: string): Outcome {
  const error = outcome.error?.code
    ? { ...outcome.error, message: `${outcome.error.message}; ${message}` }
    : { code: 'MODULE_OUTPUT', message };
  return withShortTexts({ ...outcome, ok: false, values: {}, error });
}

/** Cuts the texts of which the reducer keeps only a part anyway. */
function withShortTexts(outcome: Outcome): Outcome {
  const { tail, error, remark } = outcome;
  return {
    ...outcome,
    // One more character shows the reducer that the log index no longer fits the tail.
    tail: tail.slice(-TAIL_LENGTH_MAX - 1),
    error: error && { ...error, message: error.message.slice(0, ERROR_MESSAGE_LENGTH_MAX) },
    ...(remark !== undefined && { remark: remark.slice(0, ERROR_MESSAGE_LENGTH_MAX) }),
  };
}

/**
 * The outputs keep their order, which the encoder would sort. A large value is kept as it is,
 * because it has passed the same scanner as in the decoder.
 */
function readBackOutcome(outcome: Outcome): Outcome {
  const outputs = Object.entries(outcome.values);
  if (outputs.length === 0) return readBack(outcomeCodec, outcome);
  const small = outputs.map(([name, value]) => [name, isOpaque(value) ? null : value] as const);
  const read = readBack(outcomeCodec, { ...outcome, values: Object.fromEntries(small) });
  const ordered = outputs.map(([given, value]) => {
    const name = given.toWellFormed();
    return [name, isOpaque(value) ? value : read.values[name]!] as const;
  });
  return { ...read, values: Object.fromEntries(ordered) };
}

function outcomeProblem(outcome: Outcome): string {
  return problemOf(() => readBackOutcome(outcome));
}

function describeField(field: string, value: unknown): string {
  const outputs = field === 'values' || field === 'files' ? Object.entries(value as object) : [];
  for (const [name, output] of outputs)
    if (outcomeProblem({ ...ownFailure('', ''), [field]: { [name]: output } }) !== '')
      return `output ${excerpt(name, NAME_SHOWN_MAX)}`;
  return `\`${field}\` of the result`;
}

/** Returns why the leader could not read a request, or ''. */
export function requestProblem(request: ClientRequest): string {
  const problem = readBackProblem(requestCodec, request);
  if (problem === '') return '';
  return describeRefusal(request, clientRequest.variants[request.type]!, messageCodecOf, problem);
}

/** Names the field for which a command could not be read back. */
export function describeUnstorable(command: Command, error: unknown): string {
  return describeRefusal(command, commandVariants[command.type]!, codecOf, errorMessage(error));
}

function describeRefusal(
  record: Command | ClientRequest,
  { fields }: StructShape,
  codecFor: typeof codecOf,
  problem: string,
): string {
  const culprit = Object.entries(fields).find(
    ([name, shape]) => readBackProblem(codecFor(struct({ [name]: shape })), record as never) !== '',
  );
  const field = culprit === undefined ? '' : `\`${culprit[0]}\` of `;
  return `${field}the ${record.type} request cannot be stored: ${problem}`;
}
