/** `skein retention view|set|reset`: the cluster's retention of finished runs. */
import { InvalidArgumentError } from 'commander';
import type { RetentionJson } from '../../../http/routes/retention.ts';
import { parseDuration } from '../../../pipeline/text/units.ts';
import {
  KEEP_LAST_MAX,
  MAX_RUNS_MAX,
  RUN_AGE_MAX_MS,
  RUN_AGE_MIN_MS,
} from '../../../core/cell/spec/limits.ts';
import { defineCommand } from '../../command.ts';
import { readOptions, wholeNumber, writeOptions } from '../../options.ts';
import { localTime, oneLine } from '../../output/format.ts';
import { usageError } from '../../../errors.ts';

const view = defineCommand({
  usage: 'view',
  summary: 'Show the retention, and where a limit of the cluster has overridden it',
  examples: [['Show the retention', 'skein retention view']],
  options: readOptions,
  async run({ client, print }) {
    const retention = await client.call('GET /api/v1/retention');
    print(retention, ageText(retention.ageMs), describe(retention));
  },
});

const set = defineCommand({
  usage: 'set',
  summary: 'Change the retention for the whole cluster',
  details: [
    'Settings that you leave out stay as they are. Runs that are no longer retained are removed at once.',
  ],
  examples: [['Retain runs for 30 days', 'skein retention set --age 30d']],
  options: {
    '--age <duration>': { help: 'Remove runs this long after they finish', parse: age },
    '--keep-last <count>': {
      help: 'Retain this many runs of each trigger with their logs, however old',
      parse: wholeNumber(0, KEEP_LAST_MAX),
    },
    '--max-runs <count>': {
      help: 'Retain at most this many runs of each trigger or pipeline; 0 for no limit',
      parse: wholeNumber(0, MAX_RUNS_MAX),
    },
    ...writeOptions,
  },
  async run({ client, write, flags, print }) {
    if ((flags.age ?? flags.keepLast ?? flags.maxRuns) === undefined)
      throw usageError('no setting was given', 'Use --age, --keep-last or --max-runs.');
    const before = await client.call('GET /api/v1/retention');
    const body = {
      ageMs: flags.age ?? before.ageMs,
      keepLast: flags.keepLast ?? before.keepLast,
      maxRuns: flags.maxRuns ?? before.maxRuns,
    };
    const retention = await write('PUT /api/v1/retention', { body });
    print(retention, ageText(retention.ageMs), describe(retention));
  },
});

const reset = defineCommand({
  usage: 'reset',
  summary: 'Return to the default retention',
  examples: [['Return to the defaults', 'skein retention reset']],
  options: writeOptions,
  async run({ write, print }) {
    const retention = await write('PUT /api/v1/retention', { body: {} });
    print(retention, ageText(retention.ageMs), describe(retention));
  },
});

export const retentionCommand = defineCommand({
  usage: 'retention',
  summary: 'Show or set how long finished runs are retained',
  details: [
    "By default, runs are retained for 7 days, and each trigger keeps its last 25 runs. A pipeline's `retention` key overrides these settings.",
  ],
  subcommands: [view, set, reset],
});

function age(value: string): number {
  const ageMs = parseDuration(value.trim()) ?? 0;
  if (ageMs >= RUN_AGE_MIN_MS && ageMs <= RUN_AGE_MAX_MS) return ageMs;
  throw new InvalidArgumentError(
    `it must be a duration from ${ageText(RUN_AGE_MIN_MS)} to ${ageText(RUN_AGE_MAX_MS)}`,
  );
}

const UNITS = Object.entries({ d: 86_400_000, h: 3_600_000, m: 60_000, s: 1000, ms: 1 });

/** Formats an age exactly, as `--age` accepts it. */
function ageText(ageMs: number): string {
  const [unit, ms] = UNITS.find(([, size]) => ageMs % size === 0)!;
  return `${ageMs / ms}${unit}`;
}

const limitTexts = { runs: 'runs', modules: 'modules', bytes: 'output values and log tails' };

function describe({ ageMs, keepLast, maxRuns, overrides }: RetentionJson): string {
  const isCapped = maxRuns > 0 && maxRuns < keepLast;
  return [
    `Age:       ${ageText(ageMs)}`,
    `Keep last: ${keepLast} of each trigger${isCapped ? `, but --max-runs allows only ${maxRuns}` : ''}`,
    `Max runs:  ${maxRuns === 0 ? 'no limit' : `${maxRuns} of each trigger or pipeline`}`,
    ...overrides.map(
      ({ name, limit, at }) =>
        `Warning:   runs of ${oneLine(name)} were removed early, last at ${localTime(at)}, because the cluster holds as many finished ${limitTexts[limit]} as it can`,
    ),
  ].join('\n');
}
