/** `skein retention view|set|reset`: the cluster's retention of finished runs. */
import { InvalidArgumentError } from 'commander';
import type { RetentionJson } from '../../../http/routes/retention.ts';
import { parseDuration } from '../../../pipeline/text/units.ts';
import {
  CACHED_RESULT_AGE_MAX_MS,
  KEEP_LAST_MAX,
  MAX_RUNS_MAX,
  RUN_AGE_MAX_MS,
  RUN_AGE_MIN_MS,
} from '../../../core/cell/spec/limits.ts';
import { defineCommand } from '../../command.ts';
import { readOptions, wholeNumber, writeOptions } from '../../options.ts';
import { localTime, oneLine } from '../../output/format.ts';
import { usageError } from '../../../errors.ts';
import { ageText } from '../../../core/text/retention-age.ts';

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
  examples: [
    ['Retain runs for 30 days', 'skein retention set --age 30d'],
    ['Reuse cached results after a pause of up to 90 days', 'skein retention set --cache-age 90d'],
  ],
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
    '--cache-age <duration>': {
      help: 'Retain cached results this long after their last use, with their artifacts and runs',
      parse: age,
    },
    ...writeOptions,
  },
  async run({ client, write, flags, print }) {
    if ((flags.age ?? flags.keepLast ?? flags.maxRuns ?? flags.cacheAge) === undefined)
      throw usageError(
        'no setting was given',
        'Use --age, --keep-last, --max-runs or --cache-age.',
      );
    const before = await client.call('GET /api/v1/retention');
    const cacheAgeMs = flags.cacheAge ?? before.cacheAgeMs;
    const body = {
      ageMs: flags.age ?? before.ageMs,
      keepLast: flags.keepLast ?? before.keepLast,
      maxRuns: flags.maxRuns ?? before.maxRuns,
      ...(cacheAgeMs !== undefined && { cacheAgeMs }),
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
  summary: 'Show or set how long finished runs and cached results are retained',
  details: [
    "By default, runs are retained for 7 days, and each trigger keeps its last 25 runs. A pipeline's `retention` key overrides these settings.",
  ],
  reference: 'src/cli/commands/runs/retention.md',
  subcommands: [view, set, reset],
});

function age(value: string): number {
  const ageMs = parseDuration(value.trim()) ?? 0;
  if (ageMs >= RUN_AGE_MIN_MS && ageMs <= RUN_AGE_MAX_MS) return ageMs;
  throw new InvalidArgumentError(
    `it must be a duration from ${ageText(RUN_AGE_MIN_MS)} to ${ageText(RUN_AGE_MAX_MS)}, with a unit, as in 90d`,
  );
}

const limitTexts = { runs: 'runs', modules: 'modules', bytes: 'output values and log tails' };

function describe({ ageMs, keepLast, maxRuns, cacheAgeMs, overrides }: RetentionJson): string {
  const isCapped = maxRuns > 0 && maxRuns < keepLast;
  const cacheAge =
    cacheAgeMs === undefined ? `at most ${ageText(CACHED_RESULT_AGE_MAX_MS)}` : ageText(cacheAgeMs);
  return [
    `Age:       ${ageText(ageMs)}`,
    `Keep last: ${keepLast} of each trigger${isCapped ? `, but --max-runs allows only ${maxRuns}` : ''}`,
    `Max runs:  ${maxRuns === 0 ? 'no limit' : `${maxRuns} of each trigger or pipeline`}`,
    `Cache age: ${cacheAge} after the last use of a result`,
    ...overrides.map(
      ({ name, limit, at }) =>
        `Warning:   runs of ${oneLine(name)} were removed early, last at ${localTime(at)}, because the cluster holds as many finished ${limitTexts[limit]} as it can`,
    ),
  ].join('\n');
}
