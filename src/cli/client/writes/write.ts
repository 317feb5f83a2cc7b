/** Sends a write under one request key, so that retries and failover apply it only once. */
import { hintOf, unknownOutcomeHint } from '../../../error-hints.ts';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import type { WarningJson } from '../../../http/views/common.ts';
import {
  isOutcomeUnknown,
  type Client,
  type OperationInput,
  type LastParameter,
} from '../../../client/client.ts';
import { oneLine, painter } from '../../output/format.ts';
import { hasColour, line, type CliIo } from '../../io.ts';
import { newRequestKey } from '../../../client/request-key.ts';
import { withSentFiles } from '../submission/sent-files.ts';
import type { Answer, WriteName } from '../../../http/operations.ts';

interface WriteOptions {
  /**
   * The idempotency key of the write.
   * @default the value of `--request-key`, or a newly generated key
   */
  readonly requestKey?: string | undefined;
  /**
   * The command that the error hint tells the user to repeat if the write's outcome is unknown.
   * @default 'the command'
   */
  readonly command?: string;
  /** Replaces the advice to repeat the command with its request key. */
  readonly advice?: string;
  /** The timeout of a write that is known to take longer than usual. */
  readonly writeMs?: number;
}

/** Sends a write, and prints the node's partition warning on stderr if there is one. */
export type Write = <N extends WriteName>(
  name: N,
  ...input: LastParameter<OperationInput<N> & WriteOptions>
) => Promise<Answer<N>>;

/** @param givenKey The value of `--request-key`. */
export function writer(io: CliIo, client: Client, givenKey?: string): Write {
  const write = async (name: WriteName, input: WriteOptions = {}): Promise<unknown> => {
    const requestKey = input.requestKey ?? givenKey ?? newRequestKey(io.now());
    const send = (): Promise<unknown> => client.call(name, { ...input, requestKey } as never);
    const answer = await withSentFiles(client, send).catch((error: unknown) => {
      throw withAdvice(error, input.advice ?? repeatAdvice(requestKey, input.command));
    });
    const { warning } = answer as WarningJson;
    if (warning !== undefined) {
      const paint = painter(hasColour(io, io.stderr));
      line(io.stderr, `${paint('yellow', 'warning')}: ${oneLine(warning.message)}`);
    }
    return answer;
  };
  return write as Write;
}

export function repeatAdvice(requestKey: string, command = 'the command'): string {
  return `Repeat ${command} with --request-key ${requestKey} to apply it only once.`;
}

/**
 * If the failed write may still have been recorded, returns the error with `advice` in its hint.
 * Returns any other error unchanged.
 */
export function withAdvice(error: unknown, advice: string): unknown {
  if (!isSkeinError(error) || !isOutcomeUnknown(error)) return error;
  // There may be a better remedy than the usual one, for example if a proxy has answered.
  const hasRemedy = error.code === 'NO_QUORUM' || error.code === 'API_UNREACHABLE';
  const given = hasRemedy ? error.data['hint'] : undefined;
  const usual = hintOf(error.code);
  const remedy = typeof given === 'string' && !given.startsWith(usual) ? given : usual;
  const hint = unknownOutcomeHint(error.code, advice, remedy);
  return new SkeinError(error.code, error.message, { ...error.data, hint }, { cause: error });
}
