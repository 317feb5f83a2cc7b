/** The options that several commands share, and the parsers of option values. */
import { leftoverActions } from '../core/cell/spec/shares/result-identity.ts';
import { InvalidArgumentError } from 'commander';
import { isSkeinError } from '../errors.ts';
import { parseDay } from './days.ts';
import { parseTimeout } from '../options/values.ts';
import { DURATION_FORM, parseDuration } from '../pipeline/text/units.ts';
import { formats } from './output/output.ts';

const group = 'Connection options';

/** The options that select the node to connect to. */
export const connectionOptions = {
  '--api <url>': {
    help: 'Connect to the node at this HTTP address; repeat the option to add fallbacks',
    parse: collect,
    group,
  },
  '--data-dir <dir>': { help: 'Connect to the local node that uses this data directory', group },
  '--tls-fingerprint <sha256>': {
    help: 'Trust only the HTTPS certificate with this fingerprint; repeat the option for several nodes',
    parse: collect,
    group,
  },
};

/** Declares `--output` with other formats, or another default, than the usual ones. */
export function outputAs<const F extends string>(fallback: NoInfer<F>, choices: readonly F[]) {
  return { '-o, --output <format>': { help: 'Set the output format', choices, default: fallback } };
}

export const outputOption = outputAs('table', formats);

/** The options of a command that prints a node's response. */
export const readOptions = { ...outputOption, ...connectionOptions };

/** The options of a replicated write. */
export const writeOptions = {
  ...outputOption,
  '--request-key <key>': {
    help: 'Use this idempotency key, so that a repeated request is applied only once',
    parse: requestKey,
  },
  ...connectionOptions,
};

/** The options of a command that submits a run. */
export const submitOptions = {
  '--request-key <key>': {
    help: 'Deduplicate submissions: the same key returns the same run, except across a partition',
    parse: requestKey,
  },
  ...connectionOptions,
};

export const paramOptions = {
  '-p, --param <name=value>': repeatable('Set a pipeline parameter (repeatable)'),
  '--params-file <file>':
    'Read parameters from a YAML or JSON file, or `-` for standard input; `-p` overrides them',
};

/** The options that decide what a pipeline file compiles to. */
export const compileOptions = {
  ...paramOptions,
  '--only <module>': repeatable(
    'Include only this module, or this `foreach` or matrix item, and its dependencies (repeatable)',
  ),
};

export const logsOption = { '--logs': 'Stream the output of the modules' };

export const followOptions = {
  '-d, --detach': 'Print the run ID and exit without following the run',
  ...logsOption,
};

export const leftoversOption = {
  '--leftovers <action>': {
    help: 'Choose what happens to downloaded files of an earlier result that the new one lacks (default: warn, which moves them away unless the new result also adds files)',
    choices: leftoverActions,
  },
} as const;

export const outOption = {
  '--out <dir>': 'Download the final artifacts to this directory',
  ...leftoversOption,
};

export const oneCopyOption = {
  '--one-copy': {
    help: 'Download the results without waiting for their second copies',
    reference: 'src/cli/commands/one-copy.md',
  },
} as const;

export const timeoutOption = {
  '--timeout <duration>': {
    help: 'Exit with code 124 after this long; the run continues',
    parse: duration,
  },
};

export const timeoutOptions = {
  ...timeoutOption,
  '--place-timeout <duration>': {
    help: 'Exit with code 5 if no module can be scheduled for this long; the run stays queued',
    parse: duration,
  },
};

/** Declares an option whose values are collected in a list. */
export function repeatable(help: string): {
  readonly help: string;
  readonly parse: typeof collect;
} {
  return { help, parse: collect };
}

export function collect(value: string, before: readonly string[] | undefined): readonly string[] {
  return [...(before ?? []), value];
}

/**
 * Returns a parser for an integer in a range. Commander adds the flag's name to the error
 * message.
 */
export function wholeNumber(min: number, max: number): (value: string) => number {
  return (value) => {
    const amount = Number(value);
    if (/^\d+$/.test(value) && amount >= min && amount <= max) return amount;
    throw new InvalidArgumentError(`it must be a whole number from ${min} to ${max}`);
  };
}

/** Rejects a key that cannot be sent in an HTTP header. The node checks the rest. */
export function requestKey(value: string): string {
  if (/^[\t -~]*$/.test(value)) return value;
  throw new InvalidArgumentError('it must consist of ASCII letters, digits and . _ : -');
}

const DATE = /^\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::\d\d)?(?:Z|[+-]\d\d:\d\d)?)?$/;

/**
 * Parses a point in time: a duration ago, or a date or a word such as `yesterday` in the local time zone.
 * @returns A function that maps the current time to that point, both in Unix milliseconds.
 */
export function pointInTime(value: string): (now: number) => number {
  const agoMs = parseDuration(value.trim());
  if (agoMs !== undefined) return (now) => Math.max(0, now - agoMs);
  const day = parseDay(value);
  if (day !== undefined) return (now) => day(now).start;
  const at = DATE.test(value) ? Date.parse(value.length === 10 ? `${value}T00:00` : value) : NaN;
  if (Number.isNaN(at))
    throw new InvalidArgumentError(
      `it must be ${DURATION_FORM}, today, yesterday, or a date such as 2026-03-01`,
    );
  return () => at;
}

/** Parses a point in time like `pointInTime`, except that a duration counts forward from now. */
export function futureTime(value: string): (now: number) => number {
  const aheadMs = parseDuration(value.trim());
  return aheadMs === undefined ? pointInTime(value) : (now) => now + aheadMs;
}

/** Parses the end of a period like `pointInTime`, except that a date includes its whole day. */
export function endOfPeriod(value: string): (now: number) => number {
  const day = parseDay(value);
  if (day !== undefined) return (now) => day(now).end;
  // A date such as 31 April counts on into the next month.
  const dayEnd = /^\d{4}-\d\d-\d\d$/.test(value) ? Date.parse(`${value}T23:59:59.999`) : NaN;
  return Number.isNaN(dayEnd) ? pointInTime(value) : () => dayEnd;
}

/** Parses a duration, which it returns in milliseconds. */
export function duration(value: string): number {
  try {
    return parseTimeout(value, 'it');
  } catch (error) {
    throw isSkeinError(error) ? new InvalidArgumentError(error.message) : error;
  }
}
