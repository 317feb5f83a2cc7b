/** Sends a write under one request key, so that retries and failover apply it only once. */
import { Option, type Command } from 'commander';
import { hintOf, unknownOutcomeHint } from '../../error-hints.ts';
import { isSkeinError, SkeinError } from '../../errors.ts';
import type { WarningJson } from '../../http/views/common.ts';
import { isOutcomeUnknown, type Client } from './client.ts';
import type { EndpointFlags } from './endpoints.ts';
import { oneLine, painter } from '../output/format.ts';
import { hasColour, line, type CliIo } from '../io.ts';
import { newRequestKey } from './request-key.ts';
import { withNode } from '../command.ts';

export interface WriteFlags extends EndpointFlags {
  readonly requestKey?: string;
}

interface Write {
  readonly body?: unknown;
  /**
   * The idempotency key of the write.
   * @default a newly generated key
   */
  readonly requestKey?: string | undefined;
  /**
   * The command that the error hint tells the user to repeat if the write's outcome is unknown.
   * @default 'the command'
   */
  readonly command?: string;
}

/** Adds the options that every command using `sendWrite` needs. */
export function withWrite(command: Command): Command {
  return withNode(
    command.addOption(
      new Option(
        '--request-key <key>',
        'Use this idempotency key, so that a repeated request is applied only once',
      ),
    ),
  );
}

/** Sends a write, and prints the node's partition warning on stderr if there is one. */
export async function sendWrite<T>(
  io: CliIo,
  client: Client,
  path: string,
  { body, requestKey = newRequestKey(io.now()), command }: Write,
): Promise<T> {
  const call = { body, headers: { 'idempotency-key': requestKey } };
  const answer = await client.post<T & WarningJson>(path, call).catch((error: unknown) => {
    throw withAdvice(error, repeatAdvice(requestKey, command));
  });
  if (answer.warning !== undefined) {
    const paint = painter(hasColour(io, io.stderr));
    line(io.stderr, `${paint('yellow', 'warning')}: ${oneLine(answer.warning.message)}`);
  }
  return answer;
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
  // A node may know a better remedy than the usual one, for example if it waits for its key.
  const given = error.code === 'NO_QUORUM' ? error.data['hint'] : undefined;
  const usual = hintOf(error.code);
  const remedy = typeof given === 'string' && !given.startsWith(usual) ? given : usual;
  const hint = unknownOutcomeHint(error.code, advice, remedy);
  return new SkeinError(error.code, error.message, { ...error.data, hint }, { cause: error });
}
