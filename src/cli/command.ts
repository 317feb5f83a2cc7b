/** Helpers for declaring commands, including the options that select a node. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { shortSpan } from '../core/text/duration.ts';
import { isSkeinError } from '../errors.ts';
import { parseTimeout } from '../options/values.ts';
import { DURATION_FORM, parseDuration } from '../pipeline/text/units.ts';
import { Client } from './client/client.ts';
import { findEndpoints, type EndpointFlags } from './client/endpoints.ts';
import { pinnedFingerprints } from './client/tls.ts';
import type { ExitCode } from './exit-codes.ts';
import type { DocumentedCommand } from './help/documented-command.ts';
import { line, type CliIo } from './io.ts';

const STALE_MS_MIN = 3000;
const CONNECTION_OPTIONS = 'Connection options';

export interface CommandContext {
  readonly io: CliIo;
  /** The exit code of the command that ran. */
  exitCode: ExitCode;
}

/** Adds a command to its parent. */
export type AddCommand = (program: DocumentedCommand, context: CommandContext) => void;

/** Wraps a command's action so that its exit code is stored in the context. */
export function action<A extends unknown[]>(
  context: CommandContext,
  run: (...values: A) => Promise<ExitCode> | ExitCode,
): (...values: A) => Promise<void> {
  return async (...values) => {
    context.exitCode = await run(...values);
  };
}

/** Adds the options that select the node to connect to. */
export function withNode<T extends Command>(command: T): T {
  return command
    .addOption(
      new Option(
        '--api <url>',
        'Connect to the node at this HTTP address; repeat the option to add fallbacks',
      )
        .argParser(collect)
        .helpGroup(CONNECTION_OPTIONS),
    )
    .addOption(
      new Option(
        '--data-dir <dir>',
        'Connect to the local node that uses this data directory',
      ).helpGroup(CONNECTION_OPTIONS),
    )
    .addOption(
      new Option(
        '--tls-fingerprint <sha256>',
        'Trust only the HTTPS certificate with this fingerprint; repeat the option for several nodes',
      )
        .argParser(collect)
        .helpGroup(CONNECTION_OPTIONS),
    );
}

export function clientFor(io: CliIo, flags: EndpointFlags): Client {
  // Validate the addresses now, before any request is sent.
  findEndpoints(flags, io);
  let isTold = false;
  const stale = (ageMs: number): void => {
    // Brief staleness is normal during an election and needs no warning.
    if (isTold || ageMs < STALE_MS_MIN) return;
    isTold = true;
    line(io.stderr, `This data is ${shortSpan(ageMs)} old: the node cannot reach a quorum.`);
  };
  const fingerprints = pinnedFingerprints(flags.tlsFingerprint, io.env);
  const warn = (warning: string): void => line(io.stderr, `warning: ${warning}`);
  return new Client({ endpoints: () => findEndpoints(flags, io), fingerprints, stale, warn });
}

export function collect(value: string, before: readonly string[] | undefined): readonly string[] {
  return [...(before ?? []), value];
}

/**
 * Returns an `argParser` for an integer in a range. Commander adds the flag's name to the error
 * message.
 */
export function wholeNumber(min: number, max: number): (value: string) => number {
  return (value) => {
    const amount = Number(value);
    if (/^\d+$/.test(value) && amount >= min && amount <= max) return amount;
    throw new InvalidArgumentError(`it must be a whole number from ${min} to ${max}`);
  };
}

const DATE = /^\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::\d\d)?(?:Z|[+-]\d\d:\d\d)?)?$/;

/**
 * An `argParser` for a point in time: a duration ago, or a date in the local time zone.
 * @returns A function that maps the current time to that point, both in Unix milliseconds.
 */
export function pointInTime(value: string): (now: number) => number {
  const agoMs = parseDuration(value.trim());
  if (agoMs !== undefined) return (now) => Math.max(0, now - agoMs);
  const at = DATE.test(value) ? Date.parse(value.length === 10 ? `${value}T00:00` : value) : NaN;
  if (Number.isNaN(at))
    throw new InvalidArgumentError(`it must be ${DURATION_FORM}, or a date such as 2026-03-01`);
  return () => at;
}

/** An `argParser` for a duration, which it returns in milliseconds. */
export function duration(value: string): number {
  try {
    return parseTimeout(value, 'it');
  } catch (error) {
    throw isSkeinError(error) ? new InvalidArgumentError(error.message) : error;
  }
}
