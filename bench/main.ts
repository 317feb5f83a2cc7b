/**
 * Runs benchmarks, and prints a table and one line of JSON for each.
 *
 *     npm run bench [-- NAME…] [--full] [--peer bullmq | --against DIRECTORY]
 *
 * Without names, all benchmarks run at a small size, which takes three to six minutes. `--full`
 * uses the sizes that bench/RESULTS.md quotes. `--peer bullmq` alternates the throughput and
 * latency rounds with BullMQ on a private Redis server. It reports missing programs and installs
 * nothing. `--against` alternates this checkout's build with the build in another checkout.
 *
 *     npm run bench -- work [--rows 1,3] [--rounds N] [--scale 0.25] [--slow-sync] [--alone]
 *                           [--checkout DIRECTORY]
 *     npm run bench -- home [--rows wifi,far-node] [--rounds N] [--scale 0.25] [--alone]
 *     npm run bench -- backlog [--rounds N] [--scale 0.25]
 *     npm run bench -- library|monorepo [--rounds N]
 */
import { parseArgs } from 'node:util';
import { loadavg, cpus, totalmem } from 'node:os';
import { describePair, measurePair } from './blobs-pair.ts';
import { describeBlobs, measureBlobs } from './blobs.bench.ts';
import { describeBusy, FULL_BUSY_SIZE, measureBusy } from './busy.bench.ts';
import { describeFailover, measureFailover } from './failover.bench.ts';
import { describeFiles, measureFiles } from './files.bench.ts';
import { describeHistory, measureHistory } from './history.bench.ts';
import { describeHome, measureHome } from './home.bench.ts';
import { describeLibrary, measureLibrary } from './library.bench.ts';
import { describeIdle, measureIdle } from './idle.bench.ts';
import { describeLan, measureLan } from './lan.bench.ts';
import { describeLatency, measureLatency } from './latency.bench.ts';
import { describeLoop, measureLoop } from './loop.bench.ts';
import { describeMakespan, measureMakespan } from './makespan.bench.ts';
import { describeMdns, measureMdns } from './mdns.bench.ts';
import { describeMemory, measureMemory } from './memory.bench.ts';
import { describeIdleMemory, measureIdleMemory } from './memory-idle.bench.ts';
import { describeVoter, measureVoter } from './memory-voter.bench.ts';
import { describeMonorepo, measureMonorepo } from './monorepo.bench.ts';
import { describePackages, measurePackages } from './packages.bench.ts';
import { describePage, measurePage } from './page.bench.ts';
import { PeerMissing } from './peers/bullmq-api.ts';
import { compareLatency, compareThroughput, describeComparison } from './peers/compare.ts';
import { describePlan, measurePlan } from './plan.bench.ts';
import { describeProfile, measureProfile } from './profile.bench.ts';
import { describePython, measurePython } from './python.bench.ts';
import { describeItems, measureItems } from './items.bench.ts';
import { describeScale, measureScale } from './scale.bench.ts';
import { describeShares, measureShares } from './shares.bench.ts';
import { describeShellRun, measureShellRun } from './shell-run.bench.ts';
import { describeShell, measureShell } from './shell.bench.ts';
import { describeNodes, describeSim, measureNodes, measureSim } from './sim.bench.ts';
import { describeSimulator, measureSimulator, SIMULATOR_SIZES } from './simulator.bench.ts';
import { describeSource, measureSource } from './source.bench.ts';
import { describeStartup, measureStartup } from './startup.bench.ts';
import { describeTasks, measureTasks } from './tasks.bench.ts';
import { describeThroughput, measureThroughput } from './throughput.bench.ts';
import { describeTurns, measureTurns } from './turns.bench.ts';
import { describeVersions, VERSION_BENCHES, versionLibraries } from './versions.ts';
import { describeWork, describeWorkRow, MAIN_ROWS, measureWork } from './work.bench.ts';

/** The time that `--slow-sync` adds to each sync, which is typical of a consumer disk. */
const SLOW_SYNC_MS = 10;

interface Bench {
  readonly name: string;
  readonly run: (full: boolean) => Promise<{ readonly text: string; readonly figures: unknown }>;
}

function bench<F>(
  name: string,
  measure: (full: boolean) => Promise<F>,
  describe: (figures: F) => string,
): Bench {
  return {
    name,
    run: async (full) => {
      const figures = await measure(full);
      return { text: describe(figures), figures };
    },
  };
}

function backlogBench(withBullMq: boolean): Bench {
  return {
    name: 'backlog',
    async run(full) {
      // This needs dist/, which most other benchmarks do not.
      const { describeBacklog, measureBacklog } = await import('./backlog.bench.ts');
      const sizes = full ? [100_000, 1_000_000] : [20_000];
      const figures = await measureBacklog({
        sizes: sizes.map((jobs) => Math.round(jobs * Number(values.scale ?? 1))),
        rounds: Number(values.rounds ?? (full ? 25 : 3)),
        jobsPerRound: 400,
        idleMs: full ? 20_000 : 8000,
        withBullMq,
      });
      return { text: describeBacklog(figures), figures };
    },
  };
}

const alone: readonly Bench[] = [
  bench(
    'throughput',
    (full) => measureThroughput(full ? 10_000 : 2000, full ? 5 : 2),
    describeThroughput,
  ),
  bench('latency', (full) => measureLatency(full ? 500 : 60), describeLatency),
  bench('startup', (full) => measureStartup(full ? 15 : 7), describeStartup),
  bench('plan', (full) => measurePlan([10_000, 100_000], full ? 15 : 5), describePlan),
  bench('loop', (full) => measureLoop(full ? [1000, 10_000, 100_000] : [1000]), describeLoop),
  bench('turns', (full) => measureTurns(full ? 1 : 0.1), describeTurns),
  bench('makespan', (full) => measureMakespan(full), describeMakespan),
  bench('scale', (full) => measureScale(full), describeScale),
  bench('items', (full) => measureItems(full ? [10_000, 100_000] : [10_000]), describeItems),
  bench(
    'memory',
    (full) => (full ? measureMemory(100_000, 10_000) : measureMemory(15_000, 5000)),
    describeMemory,
  ),
  bench(
    'idle-memory',
    (full) => (full ? measureIdleMemory(6500, 120) : measureIdleMemory(1000, 40)),
    describeIdleMemory,
  ),
  bench(
    'voter',
    (full) => (full ? measureVoter(10_000, 100_000) : measureVoter(1000, 10_000)),
    describeVoter,
  ),
  bench('history', (full) => measureHistory(full ? 500_000 : 50_000, 7), describeHistory),
  bench('shares', (full) => measureShares(full ? 50_000 : 5000, full ? 3 : 1), describeShares),
  bench('packages', (full) => measurePackages(100, full ? 5 : 2), describePackages),
  bench('shell', (full) => measureShell(full ? 300 : 200, full ? 5 : 2), describeShell),
  bench('shell-run', (full) => measureShellRun(1000, full ? 7 : 2), describeShellRun),
  bench(
    'work',
    (full) =>
      measureWork({
        rounds: Number(values.rounds ?? (full ? 3 : 1)),
        rows: values.rows?.split(',').map(Number) ?? (full ? undefined : MAIN_ROWS),
        scale: Number(values.scale ?? 1),
        syncDelayMs: values['slow-sync'] ? SLOW_SYNC_MS : 0,
        isAlone: values.alone,
        checkout: values.checkout,
        onRow: (row) => process.stdout.write(`${describeWorkRow(row)}\n`),
      }),
    describeWork,
  ),
  bench('profile', (full) => measureProfile(full), describeProfile),
  bench('pair', (full) => measurePair(full), describePair),
  bench('blobs', (full) => measureBlobs(full), describeBlobs),
  bench('files', (full) => measureFiles(full ? 100_000 : 2000), describeFiles),
  bench('source', (full) => measureSource(full ? 13_000 : 1300), describeSource),
  bench(
    'lan',
    (full) => measureLan(full ? [10, 15, 20, 25, 30, 40, 50, 75, 100] : [10]),
    describeLan,
  ),
  bench('nodes', (full) => Promise.resolve(measureNodes([100, full ? 1000 : 200])), describeNodes),
  bench('mdns', (full) => (full ? measureMdns(10, 120_000) : measureMdns(3, 10_000)), describeMdns),
  bench('failover', (full) => measureFailover(full ? 200 : 2, full ? 20 : 2), describeFailover),
  bench(
    'busy',
    (full) => measureBusy(full ? FULL_BUSY_SIZE : { ...FULL_BUSY_SIZE, jobSeconds: 10, items: 2 }),
    describeBusy,
  ),
  bench(
    'idle',
    (full) => measureIdle(full ? 120_000 : 20_000, full ? 60_000 : 10_000),
    describeIdle,
  ),
  bench(
    'idle-schedules',
    (full) => measureIdle(full ? 120_000 : 20_000, full ? 60_000 : 10_000, undefined, 1000),
    describeIdle,
  ),
  bench(
    'page',
    async (full) => ({
      page: await measurePage([10_000, 100_000], full ? 5 : 3),
      simulator: await measureSimulator(SIMULATOR_SIZES.slice(0, 1), 600),
    }),
    ({ page, simulator }) => `${describePage(page)}\n${describeSimulator(simulator)}`,
  ),
  bench(
    'sim',
    (full) => measureSim(full ? 100 : 15, full ? [3, 30, 100, 300] : [3, 30]),
    describeSim,
  ),
  bench(
    'simulator',
    (full) => measureSimulator(SIMULATOR_SIZES, full ? 3000 : 600),
    describeSimulator,
  ),
];

/** These run only if they are named, because they need programs that few machines have. */
const optional: readonly Bench[] = [
  backlogBench(false),
  bench('python', (full) => measurePython(full ? 5000 : 2000, full ? 3 : 1), describePython),
  bench(
    'home',
    (full) =>
      measureHome({
        rows: values.rows?.split(','),
        rounds: Number(values.rounds ?? (full ? 3 : 1)),
        scale: Number(values.scale ?? 1),
        isAlone: values.alone,
        onTiming: ({ row, contender, seconds }) =>
          process.stderr.write(`${row}: ${contender} took ${seconds.toFixed(1)} s\n`),
      }),
    describeHome,
  ),
  bench(
    'library',
    (full) => measureLibrary(Number(values.rounds ?? (full ? 3 : 1))),
    describeLibrary,
  ),
  bench(
    'monorepo',
    (full) => measureMonorepo(Number(values.rounds ?? (full ? 5 : 1))),
    describeMonorepo,
  ),
];

const besidePeer: readonly Bench[] = [
  backlogBench(true),
  bench(
    'throughput',
    (full) => compareThroughput(full ? 10_000 : 2000, full ? 5 : 2),
    describeComparison,
  ),
  bench('latency', (full) => compareLatency(full ? 200 : 40), describeComparison),
  bench(
    'tasks',
    (full) => measureTasks(full ? 10_000 : 2000, Number(values.rounds ?? (full ? 5 : 2))),
    describeTasks,
  ),
];

function besideVersion(directory: string): Bench[] {
  return Object.entries(VERSION_BENCHES).map(([name, measure]) =>
    bench(name, (full) => measure(versionLibraries(directory), full), describeVersions),
  );
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    full: { type: 'boolean', default: false },
    peer: { type: 'string' },
    against: { type: 'string' },
    rows: { type: 'string' },
    rounds: { type: 'string' },
    scale: { type: 'string' },
    'slow-sync': { type: 'boolean', default: false },
    alone: { type: 'boolean', default: false },
    checkout: { type: 'string' },
  },
});
if (values.peer !== undefined && values.peer !== 'bullmq') {
  process.stderr.write(`unknown peer ${values.peer}; the only supported peer is bullmq\n`);
  process.exit(2);
}
if (values.peer !== undefined && values.against !== undefined) {
  process.stderr.write('use either --peer or --against\n');
  process.exit(2);
}
const benches =
  values.against !== undefined
    ? besideVersion(values.against)
    : values.peer !== undefined
      ? besidePeer
      : [...alone, ...(positionals.length > 0 ? optional : [])];
const unknown = positionals.filter((name) => !benches.some((candidate) => candidate.name === name));
if (unknown.length > 0) {
  process.stderr.write(
    `unknown benchmark ${unknown.join(', ')}; choose from ${benches.map(({ name }) => name).join(', ')}\n`,
  );
  process.exit(2);
}
process.stdout.write(
  `${cpus().length} cores (${cpus()[0]?.model ?? 'unknown'}), ${Math.round(totalmem() / 2 ** 30)} GiB, Node.js ${process.versions.node}, load ${loadavg()[0]?.toFixed(2)}\n`,
);
for (const { name, run } of benches) {
  if (positionals.length > 0 && !positionals.includes(name)) continue;
  const { text, figures } = await run(values.full).catch((error: unknown) => {
    if (!(error instanceof PeerMissing)) throw error;
    process.stderr.write(`${error.message}\n`);
    process.exit(2);
  });
  process.stdout.write(`${text}\n${JSON.stringify({ bench: name, figures })}\n`);
}
