/** Prints the results of a test run, and reads them back for the summary of `npm test`. */
import path from 'node:path';
import type { TestsStream } from 'node:test';
import { spec } from 'node:test/reporters';

export interface Results {
  /** The number of tests by outcome: `pass`, `fail` and `skipped`. Empty if the output is not from a test run. */
  readonly counts: ReadonlyMap<string, number>;
  /** One reason for each skipped test. */
  readonly skipReasons: readonly string[];
  readonly failedFiles: readonly string[];
}

/** Prints every result, followed by the skipped tests and the files with failures. Sets the exit code. */
export function report(tests: TestsStream): void {
  const skipped: string[] = [];
  const failedFiles = new Set<string>();
  tests.on('test:pass', ({ name, skip }) => {
    if (skip === undefined || skip === false) return;
    skipped.push(`Skipped: ${name} # ${skip === true ? 'no reason given' : skip}\n`);
  });
  const addFile = (file = ''): void => {
    if (file !== '' && !/[\\/]support[\\/]/.test(path.relative('.', file)))
      failedFiles.add(`Failed file: ${path.relative('.', file)}\n`);
  };
  tests.on('test:fail', ({ file }) => {
    process.exitCode = 1;
    addFile(file);
  });
  // A failure names the file that called `test`, which for a scenario is a support file.
  tests.on('test:summary', ({ file, success }) => {
    if (!success) addFile(file);
  });
  tests
    .compose(spec)
    .on('end', () => process.stdout.write([...skipped, ...failedFiles].join('')))
    .pipe(process.stdout);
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
    failedFiles: captures(/^Failed file: (.*)$/gm),
  };
}
