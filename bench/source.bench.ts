/**
 * Measures the time until the first command of a pipeline with `source` starts: on the first
 * upload, with no changes, and with one changed file. It compares this with `cp -r` and, if
 * installed, `rsync`. It also measures a run of many trivial modules with a source, and compares it
 * with `xargs`.
 */
import { execFile, spawnSync } from 'node:child_process';
import { appendFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { BenchCluster } from './cluster.ts';
import { fileURLToPath } from 'node:url';

const cli = fileURLToPath(new URL('../dist/node.js', import.meta.url));
const PER_FOLDER = 100;
/** The number of files in a repository of ordinary size. */
const REPOSITORY_FILES = 1860;

interface Part {
  readonly name: string;
  readonly seconds: number;
}

export interface SourceFigures {
  readonly files: number;
  readonly bytes: number;
  readonly parts: readonly Part[];
  readonly modules: number;
  /** The times of whole runs of `modules` trivial modules. */
  readonly runs: readonly Part[];
}

export async function measureSource(files: number, modules = 100): Promise<SourceFigures> {
  return { ...(await measureStart(files)), modules, runs: await measureRuns(modules) };
}

async function measureStart(files: number): Promise<Omit<SourceFigures, 'modules' | 'runs'>> {
  const cluster = new BenchCluster();
  try {
    await cluster.start([1]);
    const folder = join(cluster.root, 'project');
    const bytes = makeFolder(
      folder,
      files,
      (i) => `${Math.floor(i / PER_FOLDER)}/${i % PER_FOLDER}`,
    );
    const parts: Part[] = [];
    const timed = async (name: string, work: () => Promise<number> | number): Promise<void> => {
      const began = Date.now();
      const ended = await work();
      parts.push({ name, seconds: (ended - began) / 1000 });
    };
    const run = (): Promise<number> =>
      startOf(folder, cluster.nodes[0]!.init.dataDir, join(cluster.root, 'cache'));
    await timed('first upload', run);
    await timed('unchanged', run);
    appendFileSync(join(folder, '0/0'), 'x');
    await timed('one file changed', run);
    for (const [program, ...options] of [
      ['cp', '-r'],
      ['rsync', '-a'],
    ] as const) {
      if (spawnSync(program, ['--version']).error !== undefined) continue;
      await timed(`${program} ${options.join(' ')}`, () => copy(program, options, folder));
    }
    return { files, bytes, parts };
  } finally {
    await cluster.stop();
  }
}

/** Times `skein run` from start to exit, on one node with a slot per core. */
async function measureRuns(modules: number): Promise<Part[]> {
  const cluster = new BenchCluster();
  const slots = availableParallelism();
  try {
    await cluster.start([slots]);
    const folder = join(cluster.root, 'project');
    makeFolder(
      folder,
      REPOSITORY_FILES,
      (i) => `${Math.floor(i / 100)}/${Math.floor(i / 10)}/${i}`,
    );
    const lines = Array.from(
      { length: modules },
      (_, i) => `  m${i}: { run: "echo ${i} > out" }\n`,
    );
    writeFileSync(join(folder, 'pipeline.yaml'), `source: .\nmodules:\n${lines.join('')}`);
    const env = { ...process.env, XDG_CACHE_HOME: join(cluster.root, 'cache') };
    const timed = async (name: string, program: string, ...args: string[]): Promise<Part> => {
      const began = performance.now();
      await promisify(execFile)(program, args, { env, cwd: cluster.root });
      return { name, seconds: (performance.now() - began) / 1000 };
    };
    const run = [cli, 'run', folder, '--data-dir', cluster.nodes[0]!.init.dataDir];
    const first = await timed('skein run, with the first upload', process.execPath, ...run);
    const again = await timed('skein run, unchanged', process.execPath, ...run);
    appendFileSync(join(folder, '0/0/1'), 'x');
    const changed = await timed('skein run, one file changed', process.execPath, ...run);
    const xargs = `seq ${modules} | xargs -P ${slots} -I {} bash -c 'echo {} > out'`;
    return [first, again, changed, await timed('xargs, in one directory', 'sh', '-c', xargs)];
  } finally {
    await cluster.stop();
  }
}

/**
 * Creates mostly small files, as in a repository, of 30 KB on average. Returns their total size in
 * bytes.
 */
function makeFolder(folder: string, files: number, pathOf: (file: number) => string): number {
  let total = 0;
  for (let i = 0; i < files; i++) {
    const file = join(folder, pathOf(i));
    mkdirSync(dirname(file), { recursive: true });
    const size = i % 100 === 0 ? 1_600_000 : i % 10 === 0 ? 60_000 : 9000;
    writeFileSync(file, Buffer.alloc(size, `${i} `));
    total += size;
  }
  writeFileSync(
    join(folder, 'pipeline.yaml'),
    'source: .\nmodules: { first: { run: "date +%s%3N" } }\n',
  );
  return total;
}

/** Runs the pipeline, and returns the wall time at which its command started, in milliseconds. */
async function startOf(folder: string, dataDir: string, cache: string): Promise<number> {
  const { stdout } = await promisify(execFile)(
    process.execPath,
    [cli, 'run', '--logs', folder, '--data-dir', dataDir],
    { env: { ...process.env, XDG_CACHE_HOME: cache } },
  );
  const [, startedAt] = /^first \| (\d+)$/m.exec(stdout) ?? [];
  if (startedAt === undefined) throw new Error(`unexpected output from the run: ${stdout}`);
  return Number(startedAt);
}

function copy(program: string, options: readonly string[], folder: string): number {
  const target = `${folder}-copy`;
  const { status, stderr } = spawnSync(program, [...options, `${folder}/.`, target], {
    encoding: 'utf8',
  });
  const ended = Date.now();
  rmSync(target, { recursive: true, force: true });
  if (status !== 0) throw new Error(`${program}: ${stderr}`);
  return ended;
}

export function describeSource({ files, bytes, parts, modules, runs }: SourceFigures): string {
  return [
    `source, ${files} files (${Math.round(bytes / 1e6)} MB), one node on this host, time until the first command starts:`,
    ...parts.map(({ name, seconds }) => `  ${name}: ${seconds.toFixed(1)} s`),
    `${modules} trivial modules with a source of ${REPOSITORY_FILES} files, time of the whole run:`,
    ...runs.map(({ name, seconds }) => `  ${name}: ${seconds.toFixed(1)} s`),
  ].join('\n');
}
