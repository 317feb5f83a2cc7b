/**
 * Measures the time until the first command of a pipeline with `source` starts: on the first
 * upload, with no changes, and with one changed file. It compares this with `cp -r` and, if
 * installed, `rsync`.
 */
import { execFile, spawnSync } from 'node:child_process';
import { appendFileSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { BenchCluster } from './cluster.ts';
import { fileURLToPath } from 'node:url';

const cli = fileURLToPath(new URL('../dist/node.js', import.meta.url));
const PER_FOLDER = 100;

export interface SourceFigures {
  readonly files: number;
  readonly bytes: number;
  readonly parts: readonly { readonly name: string; readonly seconds: number }[];
}

export async function measureSource(files: number): Promise<SourceFigures> {
  const cluster = new BenchCluster();
  try {
    await cluster.start([1]);
    const folder = join(cluster.root, 'project');
    const bytes = makeFolder(folder, files);
    const parts: { name: string; seconds: number }[] = [];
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

/**
 * Creates mostly small files, as in a repository, of 30 KB on average. Returns their total size in
 * bytes.
 */
function makeFolder(folder: string, files: number): number {
  let total = 0;
  for (let i = 0; i < files; i++) {
    const place = join(folder, String(Math.floor(i / PER_FOLDER)));
    if (i % PER_FOLDER === 0) mkdirSync(place, { recursive: true });
    const size = i % 100 === 0 ? 1_600_000 : i % 10 === 0 ? 60_000 : 9000;
    writeFileSync(join(place, String(i % PER_FOLDER)), Buffer.alloc(size, `${i} `));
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

export function describeSource({ files, bytes, parts }: SourceFigures): string {
  return [
    `source, ${files} files (${Math.round(bytes / 1e6)} MB), one node on this host, time until the first command starts:`,
    ...parts.map(({ name, seconds }) => `  ${name}: ${seconds.toFixed(1)} s`),
  ].join('\n');
}
