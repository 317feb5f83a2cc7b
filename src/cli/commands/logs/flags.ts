/** The options of `skein logs` and `skein module logs`. */
import { RETRY_ATTEMPTS_MAX } from '../../../core/cell/spec/limits.ts';
import { LOG_TAIL_LINES_MAX } from '../../../http/limits.ts';
import type { FlagsOf } from '../../flags.ts';
import { GREP_MATCHES_DEFAULT, GREP_MATCHES_MAX } from '../../limits.ts';
import { connectionOptions, outputAs, pointInTime, wholeNumber } from '../../options.ts';

export const moduleLogOptions = {
  ...connectionOptions,
  '-f, --follow': 'Stream new output until the module or run finishes',
  '-t, --timestamps': 'Prefix each line with the time at which it was printed, in UTC',
  '--tail <n>': {
    help: 'Show only the last n lines of the existing output of each module',
    parse: wholeNumber(0, LOG_TAIL_LINES_MAX),
  },
  '--attempt <n>': {
    help: 'Show only the output of this attempt',
    parse: wholeNumber(1, RETRY_ATTEMPTS_MAX),
  },
  '--service <name>': "Show the log of one of the module's services",
  '--grep <pattern>': {
    help: 'Print only the lines that match this RE2 regular expression',
    conflicts: ['follow', 'tail', 'timestamps'],
  },
  '-i, --ignore-case': 'Make --grep match both upper and lower case',
  '-F, --fixed-strings': 'Make --grep match plain text instead of a pattern',
  '--limit <n>': {
    help: `Print at most this many lines with --grep (default: ${GREP_MATCHES_DEFAULT})`,
    parse: wholeNumber(1, GREP_MATCHES_MAX),
  },
  ...outputAs('text', ['text', 'jsonl']),
} as const;

export const logsOptions = {
  ...moduleLogOptions,
  '--since <time>': {
    help: 'Make --grep search all runs submitted since then: a duration such as 2d, today, yesterday, or a date such as 2026-03-01',
    parse: pointInTime,
  },
  '--name <name>': 'Filter the runs of --since by pipeline name; `*` matches any characters',
} as const;

export type LogsFlags = FlagsOf<typeof logsOptions>;
