/**
 * Entry point of `npm run sim`. It runs one seed, a range of seeds, a timed sweep, a scenario or a
 * user's pipeline.
 */
import { writeFileSync } from 'node:fs';
import { stderr, stdout } from '../src/terminal/standard-streams.ts';
import { parseArguments, USAGE, type MainArguments } from './runner/arguments.ts';
import { EXIT_OK, EXIT_USAGE, exitCodeOf } from './runner/exit-codes.ts';
import { livePage } from './html/live.ts';
import { formatTotals, Totals } from './runner/report.ts';
import { runSeed } from './runner/seed-run.ts';
import { checkPageFile } from './runner/reporter.ts';

function print(text: string): void {
  stdout.write(`${text}\n`);
}

function* seedsOf(args: MainArguments): Generator<string> {
  if (args.sweepMinutes === undefined) {
    yield* args.seeds;
    return;
  }
  const deadline = performance.now() + args.sweepMinutes * 60_000;
  for (let i = 0; performance.now() < deadline; i += 1)
    yield `${args.seeds[0] ?? '1'}${i === 0 ? '' : `+${i}`}`;
}

function runSeeds(args: MainArguments): number {
  const many = args.sweepMinutes !== undefined || args.seeds.length > 1;
  const totals = new Totals();
  let exitCode = EXIT_OK;
  let paged = false;
  for (const seed of seedsOf(args)) {
    const result = runSeed(
      paged ? { ...args, html: undefined } : args,
      seed,
      many && !args.verbose,
      print,
    );
    totals.add(result);
    if (result.violation === undefined) continue;
    paged = true;
    exitCode = Math.max(exitCode, exitCodeOf(result.violation.invariant));
    if (!args.keepGoing) break;
  }
  if (many) print(formatTotals(totals));
  if (many && args.html !== undefined && !paged)
    print(`report    none: no seed failed, so ${args.html} was not written`);
  return exitCode;
}

async function tellStories(args: MainArguments): Promise<number> {
  const { runScenario } = await import('./scenarios/command.ts');
  const { scenarioNamed } = await import('./scenarios/list.ts');
  let scenario;
  try {
    scenario = scenarioNamed(args.scenario);
  } catch (error) {
    return refused(error as Error);
  }
  return runScenario(args, scenario, print);
}

function refused({ message }: Error): number {
  stderr.write(`${message}\n\nRun \`npm run sim -- --help\` to see all options.\n`);
  return EXIT_USAGE;
}

async function main(): Promise<number> {
  let args: MainArguments;
  try {
    args = parseArguments(process.argv.slice(2));
    if (args.html !== undefined) checkPageFile('--html', args.html);
    if (args.live !== undefined) {
      checkPageFile('--live', args.live);
      writeFileSync(args.live, livePage());
      print(`report    ${args.live}`);
      return EXIT_OK;
    }
  } catch (error) {
    return refused(error as Error);
  }
  if (args.help) {
    print(USAGE);
    return EXIT_OK;
  }
  if (args.list !== undefined) {
    const { listings } = await import('./listings.ts');
    print(listings[args.list]());
    return EXIT_OK;
  }
  if (args.scenario !== '') return tellStories(args);
  if (args.pipeline === undefined) return runSeeds(args);
  const { runPipeline } = await import('./own-pipeline/main.ts');
  return runPipeline(args, args.pipeline, print);
}

// Exit quietly when the output is piped to a program such as `head` that closes it early.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') throw error;
  process.exit(EXIT_OK);
});
process.exitCode = await main();
