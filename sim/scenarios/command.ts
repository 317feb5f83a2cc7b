/** Implements `npm run sim -- --scenario NAME`. */
import type { ExemptionCounts } from '../checkers/exemptions.ts';
import {
  addCounts,
  formatExemptionTotals,
  formatUsedExemptions,
} from '../runner/exemption-report.ts';
import type { MainArguments } from '../runner/arguments.ts';
import { EXIT_OK, exitCodeOf } from '../runner/exit-codes.ts';
import type { PageOutcome } from '../html/recording.ts';
import { SimReporter } from '../runner/reporter.ts';
import { playScenario, type Played } from './play.ts';
import type { Scenario } from './scenario.ts';
import { ScenarioSummary } from './summary.ts';

type Print = (text: string) => void;

/**
 * Runs the scenario with each seed.
 * @returns The highest exit code of all seeds.
 */
export function runScenario(args: MainArguments, scenario: Scenario, print: Print): number {
  let exitCode = EXIT_OK;
  let paged = false;
  let exemptions: ExemptionCounts = {};
  for (const seed of args.seeds) {
    const { violation, cluster } = playSeed(
      paged ? { ...args, html: undefined } : args,
      scenario,
      seed,
      print,
    );
    exemptions = addCounts(exemptions, cluster.exemptions);
    if (violation === undefined) continue;
    paged = true;
    exitCode = Math.max(exitCode, exitCodeOf(violation.invariant));
    if (!args.keepGoing) break;
  }
  if (args.seeds.length > 1) print(formatExemptionTotals(exemptions));
  return exitCode;
}

function playSeed(args: MainArguments, scenario: Scenario, seed: string, print: Print): Played {
  const mutants = new Set(args.mutants);
  const replay = [
    'npm run sim --',
    `--scenario ${scenario.name} --seed ${seed}`,
    ...(args.mutants.length === 0 ? [] : [`--mutant ${args.mutants.join(',')}`]),
  ].join(' ');
  const title = {
    seed: `${scenario.name}, seed ${seed}`,
    options: scenario.description,
    replay,
  };
  const tells = args.trace !== 'off' || (args.html !== undefined && args.seeds.length === 1);
  // A cluster has one timeline, which a trace or a page needs for itself.
  const summary = tells || args.seeds.length > 1 ? undefined : new ScenarioSummary(scenario);
  const play = (teller: SimReporter | undefined): Played =>
    playScenario(
      scenario,
      { seed, mutants },
      (cluster) => void teller?.attach(cluster),
      teller === undefined ? (cluster) => summary?.observe(cluster) : undefined,
    );
  const teller = new SimReporter(args, title, print);
  const started = performance.now();
  const played = play(tells ? teller : undefined);
  const { violation, cluster } = played;
  const figures = `${scenario.name} seed ${seed}: ${violation === undefined ? 'passed' : `✗ ${violation.invariant}`}, virtual ${(cluster.kernel.now / 1000).toFixed(1)} s, wall ${((performance.now() - started) / 1000).toFixed(2)} s, ${formatUsedExemptions(cluster.exemptions)}, trace hash ${cluster.kernel.hash.digest()}`;
  if (violation === undefined) {
    for (const line of summary?.lines(cluster) ?? []) print(line);
    print(figures);
    if (tells) teller.writePage(outcomeOf(played, figures));
    return played;
  }
  // Replay the same history with a timeline attached, to show what led to the violation.
  const witness = tells ? teller : new SimReporter({ ...args, trace: 'off' }, title, print);
  if (!tells) play(witness);
  if (args.trace === 'off') witness.printLast();
  witness.printViolation(violation);
  print(figures);
  witness.writePage(outcomeOf(played, figures));
  print(`replay    ${replay} --trace`);
  return played;
}

function outcomeOf({ violation }: Played, figures: string): PageOutcome {
  return {
    violation,
    outcome: { kind: 'good', text: '✓ No invariant was violated.' },
    summary: [figures],
  };
}
