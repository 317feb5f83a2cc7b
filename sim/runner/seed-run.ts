/** Runs one seed and prints its options, timeline, statistics and replay command. */
import type { MainArguments } from './arguments.ts';
import type { PageOutcome } from '../html/recording.ts';
import { describeOptions, drawOptions, type SimArguments } from './options.ts';
import { formatFigures } from './report.ts';
import { Simulation, type SimResult } from './run.ts';
import { SimReporter } from './reporter.ts';
import { summarizeSeed } from './seed-summary.ts';

export type Print = (text: string) => void;

function simArguments(args: MainArguments, seed: string): SimArguments {
  const { nodes, minutes, faults, parting, mutants } = args;
  const { httpWorkers, batches, everyNode, fileLists, rows, storedJobs, triggers, basic } = args;
  return {
    seed,
    nodes,
    minutes,
    faults,
    parting,
    httpWorkers,
    batches,
    everyNode,
    fileLists,
    rows,
    storedJobs,
    slowCpus: args.slowCpus,
    triggers,
    basic,
    ...(mutants.length === 0 ? {} : { mutants: new Set(mutants) }),
  };
}

export function replayCommand(args: MainArguments, seed: string): string {
  const { nodes, minutes, faults, parting, mutants } = args;
  const { httpWorkers, batches, everyNode, fileLists, rows, storedJobs, triggers, basic } = args;
  const rest = [
    ...(faults ? [] : ['--no-faults']),
    ...(parting === false ? [] : [parting === true ? '--parting' : `--parting=${parting}`]),
    ...(httpWorkers ? ['--http-workers'] : []),
    ...(batches ? ['--batches'] : []),
    ...(everyNode ? ['--every-node'] : []),
    ...(fileLists ? ['--file-lists'] : []),
    ...(rows ? ['--rows'] : []),
    ...(storedJobs ? ['--stored-jobs'] : []),
    ...(args.slowCpus ? ['--slow-cpus'] : []),
    ...(triggers ? ['--triggers'] : []),
    ...(basic ? ['--basic'] : []),
    ...(mutants.length === 0 ? [] : ['--mutant', mutants.join(',')]),
  ];
  return ['npm run sim --', `--seed ${seed} --nodes ${nodes} --minutes ${minutes}`, ...rest].join(
    ' ',
  );
}

/**
 * Simulates one seed.
 * @param teller If given, observes the simulation for the timeline or report.
 */
function simulateSeed(
  args: MainArguments,
  seed: string,
  teller: SimReporter | undefined,
): SimResult {
  const given = simArguments(args, seed);
  const options = drawOptions(given);
  const started = performance.now();
  const simulation = new Simulation(given, options);
  teller?.attach(simulation.cluster);
  simulation.run();
  return simulation.result(performance.now() - started);
}

/**
 * Runs one seed and prints its result.
 * @param quiet Whether to print nothing unless the seed fails, as in a range of seeds.
 */
export function runSeed(
  args: MainArguments,
  seed: string,
  quiet: boolean,
  print: Print,
): SimResult {
  const options = describeOptions(drawOptions(simArguments(args, seed)));
  const title = { seed, options, replay: replayCommand(args, seed) };
  if (!quiet && args.verbose) print(`options  ${options}`);
  const tells = args.trace !== 'off' || (args.html !== undefined && !quiet);
  const teller = new SimReporter(args, title, print);
  const result = simulateSeed(args, seed, tells ? teller : undefined);
  if (result.violation === undefined) {
    if (!quiet) print(args.verbose ? formatFigures(result) : summarizeSeed(result).join('\n'));
    if (tells) teller.writePage(pageOutcome(result));
    return result;
  }
  // Replay the same history with a timeline attached, to show what led to the violation.
  const witness = tells ? teller : new SimReporter({ ...args, trace: 'off' }, title, print);
  if (!tells) simulateSeed(args, seed, witness);
  if (args.trace === 'off') witness.printLast();
  witness.printViolation(result.violation);
  print(`options   ${options}`);
  print(`stats     ${formatFigures(result)}`);
  witness.writePage(pageOutcome(result));
  print(`replay    ${title.replay} --trace`);
  return result;
}

function pageOutcome(result: SimResult): PageOutcome {
  return {
    violation: result.violation,
    outcome: { kind: 'good', text: '✓ No invariant was violated.' },
    summary: [formatFigures(result)],
  };
}
