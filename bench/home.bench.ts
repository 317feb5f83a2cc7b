/**
 * Times batches of `skein exec` on three hosts with unequal links and speeds, beside GNU parallel
 * over SSH and `xargs` on one host. home/README.md describes the rows and the method.
 */
import { spawnSync } from 'node:child_process';
import { homeProblem, makeHome, type HomeCluster } from '../test/hosts/support/home-cluster.ts';
import { rangeText, spread, type Spread } from './figures.ts';
import { checkResults, linkInputs, makeInputs } from './home/batch.ts';
import { CONTENDERS, firstBatchOf, SSHD, type ContenderName } from './home/contenders.ts';
import { ROWS, type Row } from './home/rows.ts';
import { PeerMissing } from './peers/bullmq-api.ts';

export interface HomeOptions {
  /** The names of the rows to run. @default all */
  readonly rows?: readonly string[] | undefined;
  readonly rounds: number;
  /** The factor by which the size of each file is multiplied. */
  readonly scale: number;
  /** Whether only Skein runs. */
  readonly isAlone: boolean;
  /** Is called when a batch has ended. */
  readonly onTiming?: (timing: Timing) => void;
}

interface Timing {
  readonly row: string;
  readonly contender: ContenderName;
  readonly seconds: number;
}

export interface HomeFigures {
  readonly row: string;
  readonly seconds: Spread;
  /** `ratio` is Skein's median time over the peer's. */
  readonly peers: readonly {
    readonly name: string;
    readonly seconds: Spread;
    readonly ratio: number;
  }[];
}

/** Returns why the benchmark cannot run on this host, or false if it can. */
export function homeBenchProblem(isAlone: boolean): string | false {
  const programs = isAlone ? ['tc'] : ['tc', 'parallel', 'rsync', 'ssh', SSHD];
  const missing = programs.find(
    (name) => spawnSync('sh', ['-c', `command -v ${name}`]).status !== 0,
  );
  return missing === undefined ? homeProblem : `${missing} is not installed`;
}

/** @throws PeerMissing */
export async function measureHome(options: HomeOptions): Promise<HomeFigures[]> {
  const names = ROWS.map(({ name }) => name);
  const chosen = options.rows ?? names;
  if (!chosen.every((name) => names.includes(name)))
    throw new Error(`home: the rows are ${names.join(', ')}`);
  const problem = homeBenchProblem(options.isAlone);
  if (problem !== false) throw new PeerMissing(`home: ${problem}`);
  const rows = ROWS.filter(({ name }) => chosen.includes(name));
  const peers: ContenderName[] = options.isAlone ? [] : ['GNU parallel', 'one host'];
  const timings: Timing[] = [];
  for (let round = 0; round < options.rounds; round++)
    await runRound(rows, ['Skein', ...peers], options.scale, (timing) => {
      timings.push(timing);
      options.onTiming?.(timing);
    });
  return rows.map(({ name }) => figuresOf(name, peers, timings));
}

/** The contenders mostly sleep, so they run at the same time, each on its own network. */
async function runRound(
  rows: readonly Row[],
  contenders: readonly ContenderName[],
  scale: number,
  report: (timing: Timing) => void,
): Promise<void> {
  const cleanups: (() => void)[] = [];
  try {
    const homes = await Promise.all(
      contenders.map(() => makeHome((cleanup) => void cleanups.push(cleanup))),
    );
    for (const row of rows) await prepareInputs(homes, row, scale);
    await Promise.all(contenders.map((name, at) => CONTENDERS[name].start(homes[at]!)));
    await Promise.all(
      contenders.map(async (contender, at) => {
        for (const row of rows)
          report({
            row: row.name,
            contender,
            seconds: await CONTENDERS[contender].time(homes[at]!, row),
          });
      }),
    );
    for (const { desk } of homes) for (const { name } of rows) await checkResults(desk, name);
  } finally {
    for (const cleanup of cleanups) cleanup();
  }
}

/** @param homes The first one is Skein's. */
async function prepareInputs(
  homes: readonly HomeCluster[],
  row: Row,
  scale: number,
): Promise<void> {
  const { desk } = homes[0]!;
  await makeInputs(desk, row.name, row, scale);
  if (row.isSecondBatch === true) await makeInputs(desk, firstBatchOf(row), row, scale);
  for (const other of homes.slice(1)) await linkInputs(desk, other.desk, row.name);
}

function figuresOf(
  row: string,
  names: readonly ContenderName[],
  timings: readonly Timing[],
): HomeFigures {
  const secondsOf = (name: ContenderName): Spread =>
    spread(
      timings.filter((one) => one.row === row && one.contender === name).map((one) => one.seconds),
    );
  const own = secondsOf('Skein');
  const peers = names.map((name) => {
    const seconds = secondsOf(name);
    return { name, seconds, ratio: Number((own.p50 / seconds.p50).toFixed(2)) };
  });
  return { row, seconds: own, peers };
}

export function describeHome(figures: readonly HomeFigures[]): string {
  const lines = figures.map(({ row, seconds, peers }) => {
    const ratios = peers.map(
      (peer) => `${peer.ratio}× ${peer.name} (${rangeText(peer.seconds)} s)`,
    );
    return `${row.padEnd(14)}${[`${rangeText(seconds)} s`, ...ratios].join(', ')}`;
  });
  return [
    'home: the elapsed time of `skein exec`, with work that is simulated by sleeping',
    ...lines,
  ].join('\n    ');
}
