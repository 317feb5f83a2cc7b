/**
 * `npm test`: types, format, lint, unused code, build, unit tests, end-to-end tests; then one line that says how it went. Every
 * step is run even if an earlier one failed, since one look should show everything; without a build there is nothing to
 * test end to end.
 *
 * Real processes wait half of the time. What they leave of the processors goes to the unit tests that see no clock: these
 * run beside all other steps, at the lowest priority (unit.ts), and what they say is shown at the end.
 *
 * `npm test -- --check PROGRAM`: a further check, beside the unit tests that see a clock. It finds the built checkout in
 * `$SKEIN`, and ends with 0 when all is well. `--after PID`: this process installs programs that only real nodes need; what
 * can do without them begins before it has ended.
 */
import { spawn } from 'node:child_process';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { killDescendants, STEP_MS_MAX } from './support/time-limits.ts';

/** Code is compiled once, not in each of some hundred processes. */
const env = { NODE_COMPILE_CACHE: path.resolve('node_modules/.cache/compile'), ...process.env };

const WHY_LINES = 30;

interface Step {
  readonly name: string;
  readonly command: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** In a session of its own: Linux shares the processors among sessions, and tests of commands begin hundreds. */
  readonly detached?: boolean;
}

interface Outcome {
  readonly name: string;
  readonly failed: boolean;
  readonly seconds: number;
  /** Tests that passed, failed and were left out, by node:test's own count. */
  readonly counts: ReadonlyMap<string, number>;
  /** What it said of its failures; '' if it had none. */
  readonly why: string;
}

const npmRun = (script: string, name = script, args: readonly string[] = []): Step => ({
  name,
  command: ['npm', 'run', '--silent', '--if-present', script, '--', ...args],
});
const unitTests = (part: 'timed' | 'timeless'): Step[] =>
  ['1/2', '2/2'].map((lane) =>
    npmRun('unit', `${part} unit ${lane}`, ['--part', part, '--lane', lane]),
  );

const { values: given } = parseArgs({
  options: { after: { type: 'string' }, check: { type: 'string', multiple: true, default: [] } },
});
/** One after the other. */
const checks: Step = {
  name: 'checks',
  command: [
    'sh',
    '-c',
    'for one; do "$one" || failed=1; done; exit ${failed:-0}',
    'sh',
    ...given.check,
  ],
  env: { SKEIN: process.cwd() },
  detached: true,
};
const ofSources = ['types', 'format:check', 'lint', 'knip', 'build'].map((name) => npmRun(name));
const timed = [...unitTests('timed'), ...(given.check.length > 0 ? [checks] : [])];
const endToEnd = npmRun('e2e');

/** A step whose words are kept until it is their turn. */
class Running {
  readonly outcome: Promise<Outcome>;
  readonly #name: string;
  #kept: Buffer[] | undefined = [];

  constructor({ name, command: [program = '', ...args], env: more, detached }: Step) {
    this.#name = name;
    const began = performance.now();
    const child = spawn(program, args, {
      env: { ...env, ...more },
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: detached === true,
      shell: process.platform === 'win32',
    });
    let end = '';
    const record = (chunk: Buffer): void => {
      this.#tell(chunk);
      end = (end + chunk.toString()).slice(-1_000_000);
    };
    let isTimedOut = false;
    const limit = setTimeout(() => {
      isTimedOut = true;
      record(
        Buffer.from(`\n${name} did not finish within ${STEP_MS_MAX / 1000} s and was stopped.\n`),
      );
      if (child.pid !== undefined) killDescendants(child.pid);
      child.kill('SIGKILL');
      // An orphaned process may still hold the pipes open.
      child.stdout.destroy();
      child.stderr.destroy();
    }, STEP_MS_MAX);
    child.stdout.on('data', record);
    child.stderr.on('data', (chunk: Buffer) => this.#tell(chunk));
    this.outcome = new Promise((resolve, reject) => {
      child.on('error', reject);
      child.on('close', (code) => {
        clearTimeout(limit);
        const failed = code !== 0 || isTimedOut;
        resolve({
          name,
          failed,
          seconds: (performance.now() - began) / 1000,
          counts: countsIn(end),
          why: failed ? failuresIn(end) : '',
        });
      });
    });
  }

  #tell(chunk: Buffer): void {
    if (this.#kept === undefined) process.stdout.write(chunk);
    else this.#kept.push(chunk);
  }

  /** Shows what it has said, and from now on what it says. */
  show(): Promise<Outcome> {
    process.stdout.write(`── ${this.#name}\n${Buffer.concat(this.#kept ?? []).toString()}`);
    this.#kept = undefined;
    return this.outcome;
  }
}

function countsIn(output: string): Map<string, number> {
  return new Map(
    Array.from(output.matchAll(/^(?:ℹ|#) (pass|fail|skipped) (\d+)$/gm), ([, name = '', count]) => [
      name,
      Number(count),
    ]),
  );
}

/** node:test repeats its failures at the end; of other programs the end has to do. */
function failuresIn(output: string): string {
  const at = output.lastIndexOf('failing tests:');
  const lines = output.slice(Math.max(0, at)).trimEnd().split('\n');
  const telling = lines.filter((line) => line.trim() !== '' && !/^\s+at .*node:/.test(line));
  return (at === -1 ? telling.slice(-WHY_LINES) : telling.slice(1, WHY_LINES)).join('\n');
}

function describe({ name, failed, seconds, counts }: Outcome): string {
  const passed = counts.get('pass');
  const skipped = counts.get('skipped') ?? 0;
  const tests =
    passed === undefined
      ? ''
      : ` ${passed} passed${failed ? `, ${counts.get('fail') ?? 0} failed` : ''}${skipped === 0 ? '' : `, ${skipped} skipped`}`;
  return `${name}${failed ? ' FAILED' : ''}${tests} (${seconds.toFixed(0)} s)`;
}

async function ended(pid: number): Promise<void> {
  for (const end = performance.now() + STEP_MS_MAX; performance.now() < end;) {
    try {
      process.kill(pid, 0);
    } catch {
      return;
    }
    await pause(100);
  }
  process.stdout.write(`Process ${pid} (--after) is still running; continuing without it.\n`);
}

const outcomes: Outcome[] = [];
/** Together; what they say comes one after the other. */
async function all(steps: readonly Step[]): Promise<void> {
  const running = steps.map((step) => new Running(step));
  for (const one of running) outcomes.push(await one.show());
}

const beside = unitTests('timeless').map((step) => new Running(step));
for (const step of ofSources) await all([step]);
if (given.after !== undefined) await ended(Number(given.after));
await all(timed);
if (!outcomes.some(({ name, failed }) => name === 'build' && failed)) await all([endToEnd]);
for (const one of beside) outcomes.push(await one.show());
// Thousands of lines lie between a failure and the end, which is all that many logs keep.
for (const { name, why } of outcomes)
  if (why !== '') process.stdout.write(`── ${name} failed\n${why}\n`);
const failed = outcomes.some((outcome) => outcome.failed);
process.stdout.write(
  `\n${failed ? 'FAILED' : 'All passed'}: ${outcomes.map(describe).join(' · ')}\n`,
);
const total = (name: string): number =>
  outcomes.reduce((sum, outcome) => sum + (outcome.counts.get(name) ?? 0), 0);
process.stdout.write(
  `${total('pass')} passed, ${total('fail')} failed, ${total('skipped')} skipped\n`,
);
process.exitCode = failed ? 1 : 0;
