/**
 * Follows docs/cluster/slurm.md, with the page's own scripts and commands. slurm.e2e.ts runs this
 * file in slurm-box.sh, which ends all its processes. The tests share one permanent node.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { globSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { after, before } from 'node:test';
import { promisify } from 'node:util';
import type { NodeJson } from '../../../src/http/views/cluster.ts';
import { guides, repository } from '../../docs/support/pages.ts';
import { until } from '../../e2e/support/until.ts';

assert.ok(process.env['BOX_DIR'], 'This file runs only inside slurm-box.sh');
const home = join(process.env['BOX_DIR'], 'home');
const guide = guides.find(({ file }) => file === 'docs/cluster/slurm.md')!;

/** Slurm checks time limits only twice a minute. */
const ALLOCATION_END_MS = 120_000;
const EPOCHS = 30;

/**
 * It gets through ten epochs in each allocation. It saves them only on SIGTERM, and then exits with
 * 0 and half a model, so a lost checkpoint and a false success both show in the result.
 */
const TRAINING = `
modules:
  train:
    checkpoint: state every 1h
    outputs: { model: model.txt }
    run: |
      saved=$SKEIN_CHECKPOINT_DIR/model.txt
      if [ -f "$saved" ]; then cat "$saved"; fi > model.txt
      trap 'cp model.txt "$saved"; exit 0' TERM
      last=$(wc -l < model.txt)
      seq $((last + 1)) $((last + 10)) >> model.txt
      echo "$last" >> ${home}/starts
      while [ $((last + 10)) -lt ${EPOCHS} ]; do sleep 1 || true; done
`;

/** Returns the guide's only code block that contains this text. */
function blockWith(text: string): string {
  const blocks = guide.blocks.filter((block) => block.text.includes(text));
  assert.equal(blocks.length, 1, `the guide has one block with ${text}`);
  return blocks[0]!.text;
}

async function shell(command: string): Promise<string> {
  const options = { cwd: home, timeout: ALLOCATION_END_MS };
  const { stdout } = await promisify(execFile)('sh', ['-ec', command], options);
  return stdout.trim();
}

function write(name: string, text: string): void {
  writeFileSync(join(home, name), `${text}\n`, { mode: 0o755 });
}

function linesOf(name: string): string[] {
  return readFileSync(join(home, name), 'utf8').trim().split('\n');
}

function temporaryDirs(): string[] {
  return readdirSync(join(home, '.local/share/skein/temporary'));
}

function workers(count: number): Promise<NodeJson[]> {
  return until(`${count} nodes have joined`, async () => {
    const token = readFileSync(join(home, '.config/skein/http.token'), 'utf8').trim();
    const headers = { authorization: `Bearer ${token}` };
    const response = await fetch('http://127.0.0.1:8080/api/v1/nodes', { headers });
    const { nodes } = (await response.json()) as { nodes: NodeJson[] };
    const joined = nodes.filter((node) => node.capabilities.temporary && node.state === 'alive');
    return joined.length === count && joined;
  });
}

async function jobsHaveEnded(): Promise<void> {
  await shell('while [ -n "$(squeue --noheader)" ]; do sleep 0.5; done');
}

before(async () => {
  mkdirSync(join(home, 'bin'));
  write('bin/skein', `#!/bin/sh\nexec '${process.execPath}' '${repository}/dist/node.js' "$@"`);
  write('node.sbatch', blockWith('#SBATCH'));
  write('add-node.sh', blockWith('squeue'));
  const sooner = '--backlog-after 2s --scale-cooldown 2s';
  await shell(`${blockWith('--on-backlog')} ${sooner} > login.out 2>&1 &`);
  await workers(0);
});

after(() => {
  // slurm.e2e.ts shows this if a test has failed.
  for (const name of globSync(['*.out', '../slurm*.log'], { cwd: home }))
    console.log([name, ...linesOf(name).slice(-20)].join('\n'));
});

test('fixed nodes run modules, hand over their results and delete their directories', async () => {
  await shell(blockWith('sbatch --array'));
  for (const log of ['slurm-1_1.out', 'slurm-1_2.out'])
    await until('the node has a session', () => linesOf(log).join().includes('session-opened'));
  assert.equal(temporaryDirs().length, 2);
  write(
    'host.yaml',
    'modules: { host: { run: hostname > host.txt, outputs: { name: host.txt } } }',
  );
  const run = await shell('skein run host.yaml --detach');
  await shell(`skein runs wait ${run}; scancel --name=skein`);
  await jobsHaveEnded();
  assert.deepEqual(temporaryDirs(), []);
  await shell(`skein runs download ${run} --out fixed`);
  assert.match(await shell('find fixed -name host.txt -exec cat {} +'), /^c[12]$/);
});

test('a node offers only its allocation, and ends its job when it is idle', async () => {
  await shell('sbatch --cpus-per-task=1 --mem=500 node.sbatch 5s');
  const [node] = await workers(1);
  assert.deepEqual([node?.capabilities.slots, node?.capabilities.memory], [1, 500 * 1024 ** 2]);
  await jobsHaveEnded();
  assert.deepEqual(temporaryDirs(), []);
});

test('a training that needs three allocations on demand ends with all its epochs', async () => {
  // With one host, only one job runs at a time.
  await shell('scontrol update NodeName=c2 State=DRAIN Reason=test');
  write('train.yaml', TRAINING);
  const run = await shell('skein run train.yaml --detach');
  const jobOfStart = async (count: number): Promise<string> => {
    await until(`start ${count}`, () => linesOf('starts').length >= count, ALLOCATION_END_MS);
    return shell('squeue --noheader --states=RUNNING --format=%i');
  };
  const first = await jobOfStart(1);
  await shell(`scontrol update JobId=${first} EndTime=now+1`);
  const second = await jobOfStart(2);
  assert.match(await shell(`scontrol show job ${first}`), /JobState=TIMEOUT/);
  await shell(`scancel ${second}`);
  const third = await jobOfStart(3);
  assert.equal(new Set([first, second, third]).size, 3);
  await shell(`skein runs wait ${run}; scancel --state=PENDING --name=skein; scancel ${third}`);
  await jobsHaveEnded();

  await shell(`skein runs download ${run} --out trained`);
  assert.equal(
    await shell('find trained -name model.txt -exec cat {} +'),
    await shell(`seq ${EPOCHS}`),
  );
  assert.deepEqual(linesOf('starts'), ['0', '10', '20']);
  assert.deepEqual(temporaryDirs(), []);
});
