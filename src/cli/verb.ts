/** What the verbs share: how one is declared, and the options that find a node. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { isSkeinError } from '../errors.ts';
import { parseTimeout } from '../options/values.ts';
import { DURATION_FORM, parseDuration } from '../pipeline/text/units.ts';
import { Client } from './client/client.ts';
import { findEndpoints, type EndpointFlags } from './client/endpoints.ts';
import type { ExitCode } from './exit-codes.ts';
import { age } from './output/format.ts';
import { line, type CliIo } from './io.ts';

const STALE_MS_MIN = 3000;

export interface VerbContext {
  readonly io: CliIo;
  /** Set by the verb that ran. */
  exitCode: ExitCode;
}

/** Adds one verb to a program. */
export type AddVerb = (program: Command, context: VerbContext) => void;

/** Runs an action and keeps its exit code. */
export function action<A extends unknown[]>(
  context: VerbContext,
  run: (...values: A) => Promise<ExitCode> | ExitCode,
): (...values: A) => Promise<void> {
  return async (...values) => {
    context.exitCode = await run(...values);
  };
}

/** Options of every verb that talks to a node. */
export function withNode(command: Command): Command {
  return command
    .addOption(
      new Option(
        '--api <url>',
        'HTTP address of a node; repeatable, the next one is asked when one is lost',
      ).argParser(collect),
    )
    .addOption(new Option('--data-dir <dir>', 'talk to the local node of this data directory'));
}

export function clientFor(io: CliIo, flags: EndpointFlags): Client {
  // Mistyped addresses are reported before anything is tried.
  findEndpoints(flags, io);
  let isTold = false;
  const stale = (ageMs: number): void => {
    // An election takes a moment, and is no news.
    if (isTold || ageMs < STALE_MS_MIN) return;
    isTold = true;
    line(io.stderr, `As of ${age(ageMs)} ago: this node hears no majority.`);
  };
  return new Client({ endpoints: () => findEndpoints(flags, io), stale });
}

export function collect(value: string, before: readonly string[] | undefined): readonly string[] {
  return [...(before ?? []), value];
}

/** For `argParser`: commander adds the flag's name to the message. */
export function wholeNumber(min: number, max: number): (value: string) => number {
  return (value) => {
    const amount = Number(value);
    if (/^\d+$/.test(value) && amount >= min && amount <= max) return amount;
    throw new InvalidArgumentError(`it must be a whole number from ${min} to ${max}`);
  };
}

const DATE = /^\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::\d\d)?(?:Z|[+-]\d\d:\d\d)?)?$/;

/**
 * For `argParser`: how long ago, or a date, by the clock and the time zone of this machine.
 * @returns wall ms, by the present.
 */
export function moment(value: string): (now: number) => number {
  const agoMs = parseDuration(value.trim());
  if (agoMs !== undefined) return (now) => Math.max(0, now - agoMs);
  const at = DATE.test(value) ? Date.parse(value.length === 10 ? `${value}T00:00` : value) : NaN;
  if (Number.isNaN(at))
    throw new InvalidArgumentError(`it must be ${DURATION_FORM}, or a date such as 2026-03-01`);
  return () => at;
}

/** For `argParser`. */
export function duration(value: string): number {
  try {
    return parseTimeout(value, 'it');
  } catch (error) {
    throw isSkeinError(error) ? new InvalidArgumentError(error.message) : error;
  }
}
