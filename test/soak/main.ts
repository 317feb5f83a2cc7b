/** `npm run soak` runs the tests that take too long for `.ci/run --all`, one at a time. */
import path from 'node:path';
import { run } from 'node:test';
import { report } from '../support/report.ts';
import { failWhenStalled, TEST_MS_MAX } from '../support/time-limits.ts';
import { soakCases } from './cases.ts';

const USAGE = `Usage:
  npm run soak              Run all cases
  npm run soak -- NAME...   Run only these cases
  npm run soak -- --list    List the cases

All cases but the sweeps need root and an up-to-date dist/. A case that is skipped counts as failed.
`;

function main(args: readonly string[]): void {
  if (args.includes('--help')) return void process.stdout.write(USAGE);
  if (args.includes('--list')) {
    for (const { name, what } of soakCases) process.stdout.write(`${name.padEnd(18)} ${what}\n`);
    return;
  }
  const unknown = args.find((name) => soakCases.every((one) => one.name !== name));
  if (unknown !== undefined) {
    process.stderr.write(`There is no case named "${unknown}".\n\n${USAGE}`);
    process.exitCode = 2;
    return;
  }
  const files = [path.join(import.meta.dirname, 'register.ts')];
  const filter = args.length > 0 ? { testNamePatterns: args.map((name) => `^${name}: `) } : {};
  const tests = run({ files, ...filter });
  // A release must not rest on a case that has not run.
  tests.on('test:pass', ({ skip }) => {
    if (skip !== undefined && skip !== false) process.exitCode = 1;
  });
  failWhenStalled(tests, TEST_MS_MAX);
  report(tests, files);
}

main(process.argv.slice(2));
