/** Prints the results of a test run, and reads them back for the summary of `npm test`. */
import path from 'node:path';
import { Readable } from 'node:stream';
import type { TestsStream } from 'node:test';
import { spec } from 'node:test/reporters';
import { withFileLines } from './file-lines.ts';

const ERROR_LENGTH_MAX = 300;

export interface Results {
  /** The number of tests by outcome: `pass`, `fail` and `skipped`. Empty if the output is not from a test run. */
  readonly counts: ReadonlyMap<string, number>;
  /** One reason for each skipped test. */
  readonly skipReasons: readonly string[];
  readonly failedFiles: readonly string[];
  /** One line for each failed test, with its name and the start of its error. */
  readonly failedTests: readonly string[];
}

/**
 * Prints one line per file, or one per test if there is only one file. Then lists the skipped tests, the failed tests and
 * their files. Sets the exit code.
 */
export function report(tests: TestsStream, files: readonly string[], sharesProcess = false): void {
  const skipped: string[] = [];
  const failedTests: string[] = [];
  const failedFiles = new Set<string>();
  tests.on('test:pass', ({ name, skip }) => {
    if (skip === undefined || skip === false) return;
    skipped.push(`Skipped: ${name} # ${skip === true ? 'no reason given' : skip}\n`);
  });
  const addFile = (file = ''): void => {
    if (file !== '' && !/[\\/]support[\\/]/.test(path.relative('.', file)))
      failedFiles.add(`Failed file: ${path.relative('.', file)}\n`);
  };
  tests.on('test:fail', ({ file, name, details }) => {
    process.exitCode = 1;
    failedTests.push(`Failed test: ${oneLine(name)}: ${describeError(details.error)}\n`);
    addFile(file);
  });
  // A failure names the file that called `test`, which for a scenario is a support file.
  tests.on('test:summary', ({ file, success }) => {
    if (!success) addFile(file);
  });
  const events: Readable =
    files.length > 1 ? Readable.from(withFileLines(tests, files, sharesProcess)) : tests;
  events
    .compose(spec)
    .on('end', () => process.stdout.write([...skipped, ...failedTests, ...failedFiles].join('')))
    .pipe(process.stdout);
}

function describeError({ cause, message }: Error): string {
  // node:test wraps what the test has thrown.
  const text = oneLine((cause as Partial<Error> | undefined)?.message ?? message);
  return text.length > ERROR_LENGTH_MAX ? `${text.slice(0, ERROR_LENGTH_MAX)}…` : text;
}

/** Also shortens rules, with which Python's unittest would fill the line. */
function oneLine(text: string): string {
  return text
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/([-=.])\1{3,}/g, '$1$1$1')
    .trim();
}

/** Reads the output of `report`. */
export function parseResults(output: string): Results {
  const captures = (pattern: RegExp): string[] =>
    Array.from(output.matchAll(pattern), ([, capture = '']) => capture);
  return {
    counts: new Map(
      Array.from(output.matchAll(/^ℹ (pass|fail|skipped) (\d+)$/gm), ([, name = '', count]) => [
        name,
        Number(count),
      ]),
    ),
    skipReasons: captures(/^Skipped: .* # (.*)$/gm),
    failedTests: captures(/^Failed test: (.*)$/gm),
    failedFiles: captures(/^Failed file: (.*)$/gm),
  };
}
