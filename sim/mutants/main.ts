/**
 * Entry point of `npm run sim:mutants`. It enables each mutant in turn, shows which checker catches
 * it, and exits with 1 if one survives.
 */
import { stderr, stdout } from '../../src/terminal/standard-streams.ts';
import { hunt, playControl, playHunt, type Found } from './hunt.ts';
import { hunts, redundantSafeguards, type Hunt } from './hunts.ts';
import { mutants } from './list.ts';
import { mutantTable } from './table.ts';

const USAGE = `Disable each protocol rule in turn and verify that a checker catches it.

Usage: npm run sim:mutants -- [options]

Options:
  --only A,B     Test only these mutants
  --seeds N      Try up to N seeds per mutant after the recorded one (default 40)
  --trace        With --only, print the timeline of the seed known to catch the mutant
  --table        Print the drill of each mutant as a Markdown table
  --help         Show this help

Example: npm run sim:mutants -- --only no-prevote --trace

Exit codes: 0 all mutants were caught, 1 a mutant survived or a drill failed without its mutant,
            2 invalid arguments`;

const SEEDS = 40;
const SEEDS_MAX = 100_000;

interface MutantArguments {
  readonly rows: readonly Hunt[];
  readonly seeds: number;
  readonly trace: boolean;
  readonly table: boolean;
  readonly help: boolean;
}

function print(line: string): void {
  stdout.write(`${line}\n`);
}

function parse(argv: readonly string[]): MutantArguments {
  const flags = new Set<string>();
  let rows: readonly Hunt[] = hunts;
  let seeds = SEEDS;
  for (let i = 0; i < argv.length; i += 1) {
    const name = argv[i] ?? '';
    if (name === '--only') rows = (argv[(i += 1)] ?? '').split(',').map(rowOf);
    else if (name === '--seeds') seeds = Number(argv[(i += 1)]);
    else if (['--trace', '--table', '--help'].includes(name)) flags.add(name);
    else throw new Error(`unknown argument ${JSON.stringify(name)}`);
  }
  if (!Number.isInteger(seeds) || seeds < 1 || seeds > SEEDS_MAX)
    throw new Error(`--seeds: expected a whole number from 1 to ${SEEDS_MAX}`);
  return {
    rows,
    seeds,
    trace: flags.has('--trace'),
    table: flags.has('--table'),
    help: flags.has('--help'),
  };
}

function rowOf(name: string): Hunt {
  const row = hunts.find(({ mutant }) => mutant === name);
  if (row !== undefined) return row;
  const second = redundantSafeguards.find(({ mutant }) => mutant === name);
  if (second !== undefined)
    throw new Error(
      `${name} disables a redundant safeguard, so no drill can detect it. ${second.why}`,
    );
  throw new Error(
    `--only ${name}: unknown mutant. Known mutants: ${mutants.map((mutant) => mutant.name).join(', ')}`,
  );
}

/** Describes why the mutant was not caught as expected, or returns '' if it was. */
function judge(row: Hunt, found: Found | undefined, seeds: number): string {
  if (found === undefined) return `SURVIVES ${seeds} seeds`;
  if (!row.invariants.includes(found.invariant))
    return `caught by ${found.invariant}, expected ${row.invariants.join(' or ')}: ${found.message}`;
  const control = playControl(row, found.seed);
  return control === undefined
    ? ''
    : `the drill also fails without the mutant: ${control.invariant}: ${control.message}`;
}

function goThrough({ rows, seeds }: MutantArguments): number {
  const numbers = Array.from({ length: seeds }, (_, at) => String(at + 1));
  let bad = 0;
  for (const row of rows) {
    const name = `${row.mutant}${row.partner === undefined ? '' : ` + ${row.partner}`}`.padEnd(44);
    const found = hunt(row, new Set([row.seed, ...numbers]));
    const problem = judge(row, found, seeds);
    if (problem !== '') bad += 1;
    if (found === undefined || problem !== '') print(`${name} → ${problem}`);
    else
      print(
        `${name} → ${found.invariant.padEnd(3)} → seed ${found.seed}${found.seed === row.seed ? '' : ` (hunts.ts lists seed ${row.seed})`} → ${(found.time / 1000).toFixed(2)} s of virtual time: ${found.message.slice(0, 100)}`,
      );
  }
  const lines = rows === hunts ? redundantSafeguards : [];
  for (const { mutant, why } of lines) print(`${mutant.padEnd(44)} → redundant safeguard: ${why}`);
  print(
    bad === 0
      ? `all ${rows.length} mutants were caught${lines.length === 0 ? '' : `; ${lines.length} redundant safeguards were skipped`}`
      : `${bad} of ${rows.length} mutants were not caught as expected`,
  );
  return bad === 0 ? 0 : 1;
}

function main(): number {
  let args: MutantArguments;
  try {
    args = parse(process.argv.slice(2));
  } catch (error) {
    stderr.write(`${(error as Error).message}\n\n${USAGE}\n`);
    return 2;
  }
  if (args.help) print(USAGE);
  else if (args.table) print(mutantTable());
  else if (args.trace) for (const row of args.rows) playHunt(row, row.seed, print);
  else return goThrough(args);
  return 0;
}

process.exitCode = main();
