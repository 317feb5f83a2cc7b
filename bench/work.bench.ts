/**
 * Measures real work, such as commands that take a file and return one, on nodes of
 * `dist/node.js`. work/README.md describes the rows and the method.
 */
import { rangeText, spread, type Spread } from './figures.ts';
import { COST_ROWS, Round, TRANSPORTS_ROW, type CostRow, type Costs } from './work/cost-rows.ts';
import { EVERYDAY_ROWS } from './work/everyday-rows.ts';
import { lackOf, withTestbed, type Testbed, type TestbedOptions } from './work/testbed.ts';
import { SUBMIT_ROW, TIMED_ROWS, type TimedRow } from './work/timed-rows.ts';
import { describeTimings, timeRow, type TimedFigures, type TimingOptions } from './work/timing.ts';

type Row = CostRow | TimedRow;

/** Rows are numbered from 1. */
const FIRST_ROWS: readonly Row[] = [...COST_ROWS, SUBMIT_ROW, TRANSPORTS_ROW];
const ROWS: readonly Row[] = [...FIRST_ROWS, ...TIMED_ROWS, ...EVERYDAY_ROWS];
const ALL_ROWS = ROWS.map((_, index) => index + 1);
/** The numbers of the rows that run without `--full`. */
export const MAIN_ROWS: readonly number[] = ALL_ROWS.slice(0, FIRST_ROWS.length);

export interface WorkOptions extends TestbedOptions, TimingOptions {
  /** The numbers of the rows to run. @default all */
  readonly rows?: readonly number[] | undefined;
  /** Is called when a row has ended. */
  readonly onRow?: (figures: RowFigures) => void;
}

type Measurement =
  | TimedFigures
  | { readonly costs: Readonly<Record<string, Spread>> }
  | { readonly lacks: readonly string[] };

export type RowFigures = { readonly row: number; readonly title: string } & Measurement;

export interface WorkFigures {
  readonly rounds: number;
  readonly syncDelayMs: number;
  readonly rows: readonly RowFigures[];
}

/** @throws PeerMissing */
export async function measureWork(options: WorkOptions): Promise<WorkFigures> {
  const { rows = ALL_ROWS, syncDelayMs = 0 } = options;
  if (!rows.every((number) => ALL_ROWS.includes(number)))
    throw new Error(`work: the rows are 1 to ${ROWS.length}`);
  return withTestbed(options, async (testbed) => {
    const rounds = Array.from({ length: options.rounds }, () => new Round(testbed));
    const measure = async (row: Row): Promise<Measurement> => {
      const lacks = lacksOf(row, testbed);
      if (lacks.length > 0) return { lacks };
      return 'contenders' in row ? timeRow(testbed, row, options) : measureCosts(row, rounds);
    };
    const ended: RowFigures[] = [];
    for (const number of rows) {
      const row = ROWS[number - 1]!;
      const figures = { row: number, title: row.title, ...(await measure(row)) };
      ended.push(figures);
      options.onRow?.(figures);
    }
    return { rounds: options.rounds, syncDelayMs, rows: ended };
  });
}

/** Returns the reasons why a row cannot run on this host. */
function lacksOf(row: Row, { env }: Testbed): string[] {
  if ('measure' in row && process.platform !== 'linux') return ['counting CPU time needs Linux'];
  return row.needs.flatMap((tool) => lackOf(tool, env) ?? []);
}

async function measureCosts(row: CostRow, rounds: readonly Round[]): Promise<Measurement> {
  const results: Costs[] = [];
  for (const round of rounds) results.push(await row.measure(round));
  const costs: Record<string, Spread> = {};
  for (const name of Object.keys(results[0]!))
    costs[name] = spread(results.map((result) => result[name]!));
  return { costs };
}

/** Returns the line that follows the rows. */
export function describeWork({ rounds, syncDelayMs }: WorkFigures): string {
  const ranges = rounds === 1 ? 'one round' : `minimum / median / maximum of ${rounds} rounds`;
  const disks = syncDelayMs === 0 ? '' : `; the nodes' syncs took ${syncDelayMs} ms longer`;
  return `work: ${ranges}${disks}`;
}

export function describeWorkRow(figures: RowFigures): string {
  return [`${figures.row}. ${figures.title}`, ...linesOf(figures)].join('\n    ');
}

function linesOf(measurement: Measurement): string[] {
  if ('lacks' in measurement) return measurement.lacks.map((reason) => `skipped: ${reason}`);
  if ('timings' in measurement) return describeTimings(measurement);
  return Object.entries(measurement.costs).map(([name, value]) => `${rangeText(value)} ${name}`);
}
