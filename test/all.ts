/**
 * The runner behind `npm test` and `npm run test:full`. All steps run even if one fails, so that a single run shows every
 * problem. The exception is a failed build, which leaves nothing to test end to end.
 *
 * Tests with real processes spend half of their time waiting. The unit tests that do not depend on a real clock use that
 * idle CPU time: they run in the background at the lowest priority, and their output is printed last.
 */
import { existsSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { execute } from './support/execute.ts';
import { parseLane } from './support/lanes.ts';
import { parseParts, PARTS } from './support/parts.ts';
import { planFiles, planTier, STEPS, withoutBuild } from './support/plan.ts';
import { withRemedy } from './support/remedies.ts';
import { RunningStep, type Outcome } from './support/step.ts';
import { parseTier } from './support/tiers.ts';

const HELP = `Usage:
  npm test                    Run the quick tier: ${STEPS.quick.join(', ')}
  npm run test:full           Run the tests that the quick tier leaves out: ${STEPS.full.join(', ')}
  npm test -- STEP...         Run only these steps of the tier
  npm test -- FILE...         Run all tests in these files, whatever their tier

Options:
  --check PROGRAM             Also run PROGRAM in the full tier, with the built checkout in $SKEIN. Repeatable.
  --no-build                  Test dist/ as it is.
  --part NAME                 Run only this part of the full tier. Repeatable. The parts are:
                              ${PARTS.join(', ')}
  --shard I/N                 Run only the Ith of N parts of the steps unit and e2e.
`;

function describe({ name, failed, seconds, counts }: Outcome): string {
  const tests = counts.has('pass') ? ` ${counts.get('pass')} passed` : '';
  const failures = (counts.get('fail') ?? 0) > 0 ? `, ${counts.get('fail')} failed` : '';
  return `${name}${failed ? ' FAILED' : ''}${tests}${failures} (${seconds.toFixed(0)} s)`;
}

/** Repeats the failures, because they are hundreds of lines up and many CI logs keep only the end. */
function summarize(outcomes: readonly Outcome[], note: string | undefined): string {
  const failures = outcomes.filter(({ failed }) => failed);
  const failedFiles = new Set(outcomes.flatMap((outcome) => outcome.failedFiles));
  const skipped = Map.groupBy(
    outcomes.flatMap(({ skipReasons }) => skipReasons),
    (reason) => reason,
  );
  const total = (name: string): number =>
    outcomes.reduce((sum, { counts }) => sum + (counts.get(name) ?? 0), 0);
  return [
    ...failures.map(({ name, excerpt }) => `── ${name} failed\n${excerpt}`),
    '',
    ...Array.from(skipped, ([reason, { length }]) => `Skipped ${length}: ${withRemedy(reason)}`),
    ...(note === undefined ? [] : [note]),
    ...failures.flatMap(({ name, failedTests }) =>
      failedTests.map((text) => `FAILED in ${name}: ${text}`),
    ),
    ...(failedFiles.size > 0 ? [`To rerun: npm test -- ${[...failedFiles].join(' ')}`] : []),
    `${failures.length > 0 ? 'FAILED' : 'All passed'}: ${outcomes.map(describe).join(' · ')}`,
    `${total('pass')} passed, ${total('fail')} failed, ${total('skipped')} skipped\n`,
  ].join('\n');
}

async function main(): Promise<number> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      tier: { type: 'string' },
      check: { type: 'string', multiple: true, default: [] },
      'no-build': { type: 'boolean' },
      part: { type: 'string', multiple: true, default: [] },
      shard: { type: 'string' },
      help: { type: 'boolean' },
    },
  });
  if (values.help === true) {
    process.stdout.write(HELP);
    return 0;
  }
  const tier = parseTier(values.tier) ?? 'quick';
  const areSteps = positionals.every((name) => STEPS[tier].includes(name));
  if (!areSteps && !positionals.every((name) => name.endsWith('.ts') && existsSync(name))) {
    process.stderr.write(
      `Expected either steps of the ${tier} tier or test files, got: ${positionals.join(' ')}\n\n${HELP}`,
    );
    return 2;
  }
  if (!areSteps && values.shard !== undefined) {
    process.stderr.write('--shard divides a tier, so it cannot be combined with test files.\n');
    return 2;
  }
  if (values.part.length > 0 && (!areSteps || tier !== 'full')) {
    process.stderr.write(
      '--part divides the full tier. Use `npm run test:full -- --part NAME`, without test files.\n',
    );
    return 2;
  }
  const parts = parseParts(values.part);
  const shard = parseLane('--shard', values.shard);
  const names = positionals.length > 0 ? positionals : STEPS[tier];
  const plan = areSteps
    ? planTier({ tier, names, parts, checks: values.check, shard })
    : planFiles(positionals);
  const outcomes = await execute(
    values['no-build'] === true ? withoutBuild(plan) : plan,
    (step) => new RunningStep(step),
  );
  const note =
    areSteps && tier === 'quick'
      ? `This was ${shard.count > 1 ? `shard ${values.shard} of ` : ''}the quick tier. \`npm run test:full\` runs the remaining tests.`
      : undefined;
  process.stdout.write(summarize(outcomes, note));
  return outcomes.some(({ failed }) => failed) ? 1 : 0;
}

process.exitCode = await main();
