/** The examples produce the right results on a real node, and do only the new work after an input is added. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { ModuleJson } from '../../../src/http/views/runs.ts';
import { runCli } from '../support/cli.ts';
import type { Cluster } from '../support/cluster.ts';
import { NODE_WITH_TOOLS, scenario, type Step } from '../support/scenario.ts';

function copyExample(cluster: Cluster, name: string): string {
  const copy = join(cluster.newDirectory(), name);
  cpSync(join(import.meta.dirname, '../../../examples', name), copy, { recursive: true });
  return copy;
}

async function skein(cluster: Cluster, ...args: string[]): Promise<string> {
  const cli = await runCli(cluster, [...args, '--data-dir', cluster.alive[0]!.dataDir]);
  assert.equal(cli.code, 0, cli.stdout + cli.stderr);
  return cli.stdout;
}

/** Returns the phases of a module's items in the latest run, in the order of its list. */
async function phasesOf(cluster: Cluster, module: string): Promise<string[]> {
  const list = await skein(cluster, 'module', 'list', 'latest', '-o', 'json');
  const { modules } = JSON.parse(list) as { modules: readonly ModuleJson[] };
  return modules.filter(({ item }) => item?.of === module).map(({ phase }) => phase);
}

async function videoTree(cluster: Cluster, step: Step): Promise<void> {
  const example = copyExample(cluster, 'video-tree');
  const clips = join(cluster.newDirectory(), 'clips');
  const out = join(cluster.newDirectory(), 'converted');
  const addClip = (name: string, frames: number): void => {
    const file = join(clips, name);
    mkdirSync(dirname(file), { recursive: true });
    const source = `-v error -f lavfi -i testsrc=size=128x96 -frames:v ${frames} -c:v mpeg4`;
    execFileSync('ffmpeg', [...source.split(' '), file]);
  };
  const probe = (name: string): string => {
    const query = '-v error -show_entries stream=codec_name,width,height,nb_frames -of csv=p=0';
    return execFileSync('ffprobe', [...query.split(' '), join(out, name)], {
      encoding: 'utf8',
    }).trim();
  };
  /** Runs the example, and returns the codec, size and number of frames of each downloaded file. */
  const convert = async (): Promise<Record<string, string>> => {
    await skein(cluster, 'run', example, '-p', `videos=${clips}`, '-p', 'height=48', '--out', out);
    return Object.fromEntries(globSync('**/*.*', { cwd: out }).map((name) => [name, probe(name)]));
  };
  const converted = { 'a/intro.mp4': 'h264,64,48,3', 'b/day 1/intro.mp4': 'h264,64,48,5' };

  await step('videos keep their subdirectories, and other files are skipped', async () => {
    addClip('a/intro.mov', 3);
    addClip('b/day 1/intro.MOV', 5);
    writeFileSync(join(clips, 'notes.txt'), 'This is not a video.\n');
    assert.deepEqual(await convert(), converted);
    assert.deepEqual(await phasesOf(cluster, 'encode'), ['succeeded', 'succeeded', 'skipped']);
  });

  await step('adding a video encodes only that video, even if list positions shift', async () => {
    addClip('0.mkv', 7);
    assert.deepEqual(await convert(), { ...converted, '0.mp4': 'h264,64,48,7' });
    const phases = await phasesOf(cluster, 'encode');
    assert.deepEqual(phases, ['succeeded', 'cached', 'cached', 'skipped']);
  });
}

async function sweep(cluster: Cluster, step: Step): Promise<void> {
  const example = copyExample(cluster, 'sweep');
  /** Returns some columns of the latest run's results, with the lowest loss first. */
  const results = async (): Promise<string[]> => {
    const csv = await skein(cluster, 'runs', 'results', 'latest', '--sort', 'loss', '-o', 'csv');
    const [header, ...rows] = csv
      .trim()
      .split(/\r?\n/)
      .map((line) => line.split(','));
    const columns = ['rate', 'epochs', 'slope', 'intercept', 'phase'];
    return rows.map((row) => columns.map((name) => row[header!.indexOf(name)]).join(' '));
  };
  /** Returns the expected row. The points are centred on 0, so both errors shrink geometrically. */
  const row = (rate: number, epochs: number, phase: string): string => {
    const meanSquareOfX = 11 / 30;
    const slope = 3 * (1 - (1 - 2 * rate * meanSquareOfX) ** epochs);
    const intercept = 2 * (1 - (1 - 2 * rate) ** epochs);
    return `${rate} ${epochs} ${slope.toFixed(4)} ${intercept.toFixed(4)} ${phase}`;
  };

  await step('the results have one row for each combination', async () => {
    await skein(cluster, 'run', example);
    assert.deepEqual(await results(), [
      row(0.1, 100, 'succeeded'),
      row(0.1, 10, 'succeeded'),
      row(0.01, 100, 'succeeded'),
      row(0.01, 10, 'succeeded'),
    ]);
  });

  await step('adding a rate runs only the new combinations', async () => {
    await skein(cluster, 'run', example, '-p', 'rates=[0.5,0.01,0.1]');
    assert.deepEqual(await results(), [
      row(0.5, 100, 'succeeded'),
      row(0.1, 100, 'cached'),
      row(0.5, 10, 'succeeded'),
      row(0.1, 10, 'cached'),
      row(0.01, 100, 'cached'),
      row(0.01, 10, 'cached'),
    ]);
  });
}

async function redisCounter(cluster: Cluster, step: Step): Promise<void> {
  const example = copyExample(cluster, 'redis-counter');
  /** Runs the example, and returns the level and source file of each compilation that make printed. */
  const build = async (...args: string[]): Promise<string[]> => {
    const output = await skein(cluster, 'run', example, '--logs', ...args);
    return [...output.matchAll(/ -(O\w) -c src\/(\S+)/g)]
      .map(([, level, file]) => `${level} ${file}`)
      .toSorted();
  };
  const testLog = (level: string): Promise<string> =>
    skein(cluster, 'logs', 'latest', `test (counter-${level})`);

  await step(
    'each optimisation level is compiled, and tested against its own Redis server',
    async () => {
      assert.deepEqual(await build(), ['O0 main.c', 'O0 redis.c', 'O2 main.c', 'O2 redis.c']);
      assert.deepEqual(await phasesOf(cluster, 'test'), ['succeeded', 'succeeded']);
      assert.match(await testLog('O2'), /visits is now 1\nvisits is now 2\n/);
    },
  );

  await step('only a new level is compiled and tested', async () => {
    assert.deepEqual(await build('-p', 'levels=["O0","O1","O2"]'), ['O1 main.c', 'O1 redis.c']);
    assert.deepEqual(await phasesOf(cluster, 'test'), ['cached', 'succeeded', 'cached']);
  });

  await step('only a changed source file is compiled, and the program changes', async () => {
    const main = join(example, 'src/main.c');
    writeFileSync(main, readFileSync(main, 'utf8').replace('is now', 'has reached'));
    assert.deepEqual(await build(), ['O0 main.c', 'O2 main.c']);
    assert.deepEqual(await phasesOf(cluster, 'test'), ['succeeded', 'succeeded']);
    for (const level of ['O0', 'O2']) assert.match(await testLog(level), /visits has reached 2\n/);
  });
}

async function primes(cluster: Cluster, step: Step): Promise<void> {
  const example = copyExample(cluster, 'primes');
  const report = async (out: string): Promise<string> => {
    const cwd = join(cluster.newDirectory(), out);
    await skein(cluster, 'run', example, '--out', cwd);
    return readFileSync(join(cwd, globSync('**/report.txt', { cwd })[0]!), 'utf8');
  };

  await step('the functions count the primes below a million', async () => {
    assert.equal(await report('first'), '78498 primes below 1000000\n');
  });

  await step('editing an imported file takes effect despite warm processes', async () => {
    writeFileSync(join(example, 'sieve.py'), 'def count_primes(start, end): return 1\n');
    assert.equal(await report('second'), '8 primes below 1000000\n');
  });
}

async function buildTestDeploy(cluster: Cluster, step: Step): Promise<void> {
  const target = join(cluster.newDirectory(), 'deployed');
  const run = ['run', copyExample(cluster, 'build-test-deploy'), '-p', `target=${target}`];
  const greet = (): string =>
    execFileSync('sh', [join(target, 'greet.sh'), 'Ada'], { encoding: 'utf8' });

  await step('the deployed program works', async () => {
    await skein(cluster, ...run);
    assert.equal(greet(), 'Hello, Ada!\n');
  });

  await step('a build that fails its test is not deployed', async () => {
    const { dataDir } = cluster.alive[0]!;
    const cli = await runCli(cluster, [...run, '-p', 'greeting=Bye', '--data-dir', dataDir]);
    assert.equal(cli.code, 1, cli.stdout + cli.stderr);
    assert.equal(greet(), 'Hello, Ada!\n');
  });
}

const examples = [
  { name: 'build-test-deploy', check: buildTestDeploy, programs: [] },
  { name: 'video-tree', check: videoTree, programs: ['ffmpeg', 'ffprobe'] },
  { name: 'sweep', check: sweep, programs: ['python3'] },
  { name: 'primes', check: primes, programs: ['python3'] },
  {
    name: 'redis-counter',
    check: redisCounter,
    programs: ['cc', 'make', 'redis-server', 'redis-cli'],
  },
];

scenario('examples', NODE_WITH_TOOLS, async (cluster, step, t) => {
  for (const { name, check, programs } of examples) {
    const missing = programs.find(
      (program) => spawnSync(program, ['--version']).error !== undefined,
    );
    if (missing === undefined)
      await check(cluster, (title, body) => step(`${name}: ${title}`, body));
    else await t.test(name, { skip: `${missing} is not installed` });
  }
});
