/**
 * Loads gitlab-ci-local as a library. Its package is one bundle without exports, so a copy is imported
 * whose last statement exports the `handler` function instead of parsing the command line.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

/** The members of gitlab-ci-local's class `Job` that the tests use. */
export interface LocalJob {
  readonly name: string;
  readonly baseName: string;
  readonly stage: string;
  readonly when: string;
  readonly allowFailure: boolean | { readonly exit_codes: number | readonly number[] };
  readonly needs: readonly { readonly job: string }[] | null;
  readonly jobData: { readonly allow_failure?: unknown; readonly when?: string };
  /** Null if the job has not run. */
  readonly preScriptsExitCode: number | null;
  start(): Promise<void>;
}

/** Does what the command does with these options, and appends the jobs that it has parsed to `jobs`. */
export type Handler = (options: object, jobs: LocalJob[]) => Promise<void>;

const COMMAND_LINE = /\(\(\)=>\{let \w+=[\w$]+\(process\.env\),.*?await ([\w$]+)\(\w+,new [\w$]+,/s;
const SILENT = { stdout() {}, stderr() {}, memoStdout() {}, flush() {} };

/** @param scratch The directory for the copy. */
export async function loadHandler(scratch: string): Promise<Handler> {
  const program = execFileSync('sh', ['-c', 'command -v gitlab-ci-local'], {
    encoding: 'utf8',
  }).trim();
  const bundle = readFileSync(program, 'utf8');
  const start = bundle.lastIndexOf('process.on("SIGUSR2"');
  const found = start === -1 ? null : COMMAND_LINE.exec(bundle.slice(start));
  if (found === null)
    throw new Error(`Cannot load ${program}: install gitlab-ci-local 4.75.1 from npm`);
  const copy = join(scratch, 'gitlab-ci-local.mjs');
  writeFileSync(copy, `${bundle.slice(0, start + found.index)}export { ${found[1]} as handler };`);
  const { handler } = (await import(pathToFileURL(copy).href)) as {
    handler: (options: object, streams: typeof SILENT, jobs: LocalJob[]) => Promise<void>;
  };
  return (options, jobs) => handler(options, SILENT, jobs);
}
