/**
 * Entry point of `npm run sim:sweep`. It runs fresh seeds for a given time on one or more cores,
 * prints each failing seed at once with its replay command, and ends with totals of seeds, virtual
 * hours, faults, exemptions and violations.
 */
import { execFileSync, fork, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { stderr, stdout } from '../src/terminal/standard-streams.ts';
import type { PartingMode } from './faults/split-brain.ts';
import { readParting } from './runner/arguments.ts';
import { exitCodeOf, EXIT_OK, EXIT_USAGE } from './runner/exit-codes.ts';
import { formatTotals, Totals, type Outcome } from './runner/report.ts';
import { simulate } from './runner/run.ts';

const USAGE = `Run fresh simulator seeds for a fixed time and report any violations.

Usage: npm run sim:sweep -- [options]

Options:
  --minutes M    Run for M minutes of wall time (default 60)
  --seconds S    Inject faults for S virtual seconds per seed (default 60)
  --nodes N      Simulate N nodes (default 5)
  --parting[=MODE]
                 Let the sides of long partitions continue independently and merge later;
                 restores puts back older disk images in every seed
  --http-workers Include HTTP workers in every seed, instead of one in four
  --batches      Include long lists of short items, so that modules are claimed ahead
  --rows         Add stages over a table to every run, with independent rows
  --stored-jobs  Start jobs of deployed tasks, with small windows
  --slow-cpus    Include slow CPUs, and with --stored-jobs, large batches of jobs
  --file-lists   Include long lists of submitted files
  --triggers     Run only triggers, with drains, hanging jobs and long outages
  --seed S       Use the seeds S, S+1, S+2, … (default: the current commit hash)
  --seeds N      Stop after N seeds
  --jobs N       Run N processes in parallel (default 1)
  --stop         Stop at the first violation
  --help         Show this help

Example: npm run sim:sweep -- --minutes 10 --jobs 4

Exit codes: 0 no violation, 2 invalid arguments, 10 a node crashed unexpectedly,
            11 liveness violation, 12 safety violation`;

interface SweepArguments {
  readonly minutes: number;
  readonly seconds: number;
  readonly nodes: number;
  readonly parting: PartingMode;
  readonly httpWorkers: boolean;
  readonly batches: boolean;
  readonly rows: boolean;
  readonly storedJobs: boolean;
  readonly slowCpus: boolean;
  readonly fileLists: boolean;
  readonly triggers: boolean;
  readonly seed: string;
  readonly seedsMax: number;
  readonly jobs: number;
  readonly stop: boolean;
}

const PROGRESS_EVERY_MS = 60_000;
const JOBS_MAX = 256;

function readArguments(argv: readonly string[]): SweepArguments | undefined {
  const text = { type: 'string' } as const;
  const { values } = parseArgs({
    // `parseArgs` has no options with an optional value.
    args: argv.map((word) => (word === '--parting' ? '--parting=' : word)),
    strict: true,
    allowPositionals: false,
    options: {
      minutes: text,
      seconds: text,
      nodes: text,
      seed: text,
      seeds: text,
      jobs: text,
      parting: text,
      'http-workers': { type: 'boolean' },
      batches: { type: 'boolean' },
      rows: { type: 'boolean' },
      'stored-jobs': { type: 'boolean' },
      'slow-cpus': { type: 'boolean' },
      'file-lists': { type: 'boolean' },
      triggers: { type: 'boolean' },
      stop: { type: 'boolean' },
      help: { type: 'boolean' },
    },
  });
  if (values.help === true) return undefined;
  const number = (
    name: string,
    given: string | undefined,
    otherwise: number,
    max: number,
    whole: boolean,
  ): number => {
    const value = given === undefined ? otherwise : Number(given);
    if (!(value > 0 && value <= max) || (whole && !Number.isInteger(value)))
      throw new Error(
        `--${name} ${given}: expected a ${whole ? 'whole ' : ''}number above 0${max < 1e9 ? ` and up to ${max}` : ''}`,
      );
    return value;
  };
  return {
    minutes: number('minutes', values.minutes, 60, 1e9, false),
    seconds: number('seconds', values.seconds, 60, 1e9, false),
    nodes: number('nodes', values.nodes, 5, 300, true),
    parting: readParting(values.parting),
    httpWorkers: values['http-workers'] === true,
    batches: values.batches === true,
    rows: values.rows === true,
    storedJobs: values['stored-jobs'] === true,
    slowCpus: values['slow-cpus'] === true,
    fileLists: values['file-lists'] === true,
    triggers: values.triggers === true,
    seed: values.seed ?? commit(),
    seedsMax: values.seeds === undefined ? Infinity : number('seeds', values.seeds, 1, 1e9, true),
    jobs: number('jobs', values.jobs, 1, JOBS_MAX, true),
    stop: values.stop === true,
  };
}

function commit(): string {
  try {
    return execFileSync('git', ['rev-parse', '--short', 'HEAD'], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    }).trim();
  } catch {
    return '1';
  }
}

function partingOption(mode: PartingMode): string {
  if (mode === false) return '';
  return mode === true ? ' --parting' : ` --parting=${mode}`;
}

class Sweep {
  readonly totals = new Totals();
  exitCode = EXIT_OK;
  readonly #args: SweepArguments;
  readonly #deadline: number;
  readonly #started = performance.now();
  #told = performance.now();
  #next = 0;

  constructor(args: SweepArguments) {
    this.#args = args;
    this.#deadline = this.#started + args.minutes * 60_000;
  }

  /** Returns the next seed, or undefined when the sweep is finished. */
  nextSeed(): string | undefined {
    const { seed, seedsMax, stop } = this.#args;
    if (
      performance.now() >= this.#deadline ||
      this.#next >= seedsMax ||
      (stop && this.exitCode !== EXIT_OK)
    )
      return undefined;
    const number = this.#next++;
    return number === 0 ? seed : `${seed}+${number}`;
  }

  take(outcome: Outcome): void {
    const {
      nodes,
      seconds,
      parting,
      httpWorkers,
      batches,
      rows,
      storedJobs,
      slowCpus,
      fileLists,
      triggers,
    } = this.#args;
    const { violation } = outcome;
    this.totals.add(outcome);
    if (violation !== undefined) {
      this.exitCode = Math.max(this.exitCode, exitCodeOf(violation.invariant));
      print(
        `seed ${outcome.options.seed}: ${violation.invariant} at ${(violation.time / 1000).toFixed(4)} s: ${violation.message.split('\n')[0]}`,
      );
      print(
        `  npm run sim -- --seed ${outcome.options.seed} --nodes ${nodes} --minutes ${seconds / 60}${partingOption(parting)}${httpWorkers ? ' --http-workers' : ''}${batches ? ' --batches' : ''}${rows ? ' --rows' : ''}${storedJobs ? ' --stored-jobs' : ''}${slowCpus ? ' --slow-cpus' : ''}${fileLists ? ' --file-lists' : ''}${triggers ? ' --triggers' : ''} --trace`,
      );
    }
    if (performance.now() - this.#told < PROGRESS_EVERY_MS) return;
    this.#told = performance.now();
    print(
      `${((this.#told - this.#started) / 60_000).toFixed(0)} min: ${this.totals.seeds} seeds, ${this.totals.violations.length} violations`,
    );
  }

  run(seed: string): Outcome {
    return runSeed(seed, this.#args);
  }

  /** Starts `jobs` child processes and sends each a new seed whenever it finishes one. */
  async fork(): Promise<void> {
    const {
      jobs,
      nodes,
      seconds,
      parting,
      httpWorkers,
      batches,
      rows,
      storedJobs,
      slowCpus,
      fileLists,
      triggers,
    } = this.#args;
    const worker = (): Promise<void> =>
      new Promise((done, failed) => {
        const child = fork(fileURLToPath(import.meta.url), [
          '--worker',
          JSON.stringify({
            nodes,
            seconds,
            parting,
            httpWorkers,
            batches,
            rows,
            storedJobs,
            slowCpus,
            fileLists,
            triggers,
          }),
        ]);
        const feed = (): void => {
          const seed = this.nextSeed();
          if (seed === undefined) child.disconnect();
          else child.send(seed);
        };
        child.on('message', (outcome) => {
          this.take(outcome as Outcome);
          feed();
        });
        child.on('error', failed);
        child.on('exit', (code, signal) =>
          code === 0
            ? done()
            : failed(new Error(`a sweep worker process exited with ${signal ?? code}`)),
        );
        feed();
      });
    await Promise.all(Array.from({ length: jobs }, worker));
  }
}

type EachSeed = Pick<
  SweepArguments,
  | 'nodes'
  | 'seconds'
  | 'parting'
  | 'httpWorkers'
  | 'batches'
  | 'rows'
  | 'storedJobs'
  | 'slowCpus'
  | 'fileLists'
  | 'triggers'
>;

function runSeed(
  seed: string,
  {
    nodes,
    seconds,
    parting,
    httpWorkers,
    batches,
    rows,
    storedJobs,
    slowCpus,
    fileLists,
    triggers,
  }: EachSeed,
): Outcome {
  const { figures, violation } = simulate({
    seed,
    nodes,
    parting,
    httpWorkers,
    batches,
    rows,
    storedJobs,
    slowCpus,
    fileLists,
    triggers,
    minutes: seconds / 60,
  });
  return { options: { seed }, figures, violation };
}

/**
 * Runs in a child process: receives seeds and sends back their outcomes until the parent
 * disconnects.
 */
function work(each: EachSeed): void {
  const self = process as unknown as ChildProcess;
  self.on('message', (seed) => self.send(runSeed(seed as string, each)));
}

function print(text: string): void {
  stdout.write(`${text}\n`);
}

async function main(argv: readonly string[]): Promise<number> {
  let args: SweepArguments | undefined;
  try {
    args = readArguments(argv);
  } catch (error) {
    stderr.write(`${(error as Error).message}\n\n${USAGE}\n`);
    return EXIT_USAGE;
  }
  if (args === undefined) {
    print(USAGE);
    return EXIT_OK;
  }
  const sweep = new Sweep(args);
  const started = performance.now();
  print(
    `seeds ${args.seed}, ${args.seed}+1, … with ${args.nodes} nodes and ${args.seconds} virtual seconds of faults`,
  );
  if (args.jobs > 1) await sweep.fork();
  else
    for (let seed = sweep.nextSeed(); seed !== undefined; seed = sweep.nextSeed())
      sweep.take(sweep.run(seed));
  print(formatTotals(sweep.totals, performance.now() - started));
  return sweep.exitCode;
}

const [first, ...rest] = process.argv.slice(2);
if (first === '--worker') work(JSON.parse(rest[0]!) as EachSeed);
else process.exitCode = await main(process.argv.slice(2));
