/**
 * Compares empty Python functions on Skein, Ray and Dask, with four workers each. Skein runs as one
 * node, as the other two do, and as three nodes that replicate every call.
 *
 * `BENCH_PYTHON` names an interpreter that has ray, distributed and cloudpickle. The default is
 * `python3`.
 */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { BenchCluster } from './cluster.ts';
import { spread, type Spread } from './figures.ts';
import { PeerMissing } from './peers/bullmq-api.ts';

const run = promisify(execFile);

/** The slots of each node, for each cluster. */
const LAYOUTS = [[4], [2, 1, 1]];

type Rounds = Readonly<Record<string, readonly number[]>>;

interface Row {
  readonly name: string;
  readonly value: Spread;
  /** The value divided by that of the reference in the same round. */
  readonly ratio: Spread;
}

export interface PythonFigures {
  readonly versions: string;
  readonly calls: number;
  /** Calls per second, relative to Ray. */
  readonly rates: readonly Row[];
  /** Milliseconds for one call, relative to Dask. */
  readonly roundTrips: readonly Row[];
}

/** @throws PeerMissing */
export async function measurePython(calls: number, rounds: number): Promise<PythonFigures> {
  const python = await interpreter();
  const clusters = LAYOUTS.map(() => new BenchCluster());
  const path = process.env['PATH'];
  try {
    // The nodes must find the same interpreter as the client.
    process.env['PATH'] = `${dirname(python)}${delimiter}${path}`;
    const urls: string[] = [];
    for (const [position, cluster] of clusters.entries()) {
      await cluster.start(LAYOUTS[position]!);
      urls.push((await (await cluster.leader()).started).httpUrl);
    }
    const script = join(import.meta.dirname, 'peers/python_rounds.py');
    const running = run(python, [script, String(calls), String(rounds), ...urls], {
      env: privateEnvironment(clusters[0]!.root),
    });
    running.child.stderr?.pipe(process.stderr);
    const { stdout } = await running;
    const { versions, rates, roundTrips } = JSON.parse(stdout.trim().split('\n').at(-1)!) as {
      versions: string;
      rates: Rounds;
      roundTrips: Rounds;
    };
    return { versions, calls, rates: rowsOf(rates, 'Ray'), roundTrips: rowsOf(roundTrips, 'Dask') };
  } finally {
    process.env['PATH'] = path;
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}

async function interpreter(): Promise<string> {
  const python = process.env['BENCH_PYTHON'] ?? 'python3';
  const check = 'import sys, cloudpickle, distributed, ray; print(sys.executable)';
  try {
    return (await run(python, ['-c', check])).stdout.trim();
  } catch {
    throw new PeerMissing(
      `${python} cannot import ray, distributed and cloudpickle; set BENCH_PYTHON to an interpreter that can`,
    );
  }
}

/** Keeps Ray and Dask on the loopback interface, and their files in `directory`. */
export function privateEnvironment(directory: string): NodeJS.ProcessEnv {
  // Without this file, Ray queries the metadata addresses of cloud providers, even if its usage
  // statistics are off.
  writeFileSync(join(directory, 'ray_bootstrap_config.yaml'), 'provider: { type: local }\n');
  return {
    PATH: process.env['PATH'],
    HOME: directory,
    TMPDIR: directory,
    PYTHONPATH: join(import.meta.dirname, '../clients/python/src'),
    PYTHONDONTWRITEBYTECODE: '1',
    RAY_USAGE_STATS_ENABLED: '0',
    // Despite its name, this makes Ray listen on the loopback interface on every system.
    RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER: '0',
  };
}

function rowsOf(rounds: Rounds, reference: string): Row[] {
  return Object.entries(rounds).map(([name, values]) => ({
    name,
    value: spread(values),
    ratio: spread(values.map((value, round) => value / rounds[reference]![round]!)),
  }));
}

export function describePython({ versions, calls, rates, roundTrips }: PythonFigures): string {
  const range = ({ min, p50, max }: Spread): string => `${min} / ${p50} / ${max}`;
  const line = ({ name, value, ratio }: Row): string =>
    `  ${name.padEnd(26)}${range(value).padEnd(28)}${range(ratio)}`;
  return [
    `empty Python functions with four workers each (${versions}); minimum / median / maximum`,
    `calls per second for ${calls} calls (at most 1000 for Dask and \`submit\`), and relative to Ray`,
    ...rates.map(line),
    '  `map` uses its default chunks, 128 in all. Every other row schedules each call separately',
    '  `cpu: 0.1` is a foreach whose items reserve a tenth of a slot, so that they queue on the node',
    'milliseconds for one call, and relative to Dask',
    ...roundTrips.map(line),
  ].join('\n');
}
