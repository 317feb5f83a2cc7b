/**
 * A data directory as a released version left it, and what its API said of it. `node test/e2e/releases/released.e2e.ts --record COMMIT`
 * makes `test/protocol/released/COMMIT.tar.gz` and `COMMIT.expected.json`, `COMMIT.json` of all messages, and
 * `COMMIT.formats.json` of all declared formats.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { RunJson } from '../../../src/http/views/runs.ts';
import { HOST_FILE } from '../../../src/io/data-dir/host-dirs.ts';
import { recordFormats } from '../../protocol/formats.ts';
import { allSaid } from '../../protocol/said.ts';
import { Cluster } from './cluster.ts';
import { released } from './released.ts';
import type { TestNode } from './test-node.ts';
import { PATIENCE_MS } from './until.ts';
import { shownError, shownNote, shownReason } from '../../../src/core/cell/spec/sentences.ts';

const folder = fileURLToPath(new URL('../../protocol/released/', import.meta.url));

export interface Recorded {
  readonly cellId: string;
  /** Runs that were over. */
  readonly runs: readonly RunJson[];
  /** SHA-256 of what each blob holds, by CID. */
  readonly blobs: Readonly<Record<string, string>>;
  /** SHA-256 of what modules printed, by run and module. */
  readonly logs: Readonly<Record<string, string>>;
  /** Runs that were not over, and what their last module says when they are. */
  readonly live: Readonly<Record<string, string>>;
}

/** The commits of which there is one. */
export function recordings(): string[] {
  const archives = readdirSync(folder).filter((file) => file.endsWith('.tar.gz'));
  return archives.map((file) => file.replace('.tar.gz', ''));
}

/** Puts the data in the place of the node that is started next. */
export function unpack(commit: string, dataDir: string): Recorded {
  mkdirSync(dataDir, { recursive: true });
  execFileSync('tar', ['x', '-C', dataDir, '-f', join(folder, `${commit}.tar.gz`)]);
  const text = readFileSync(join(folder, `${commit}.expected.json`), 'utf8');
  const recorded = JSON.parse(text) as Recorded;
  return { ...recorded, runs: recorded.runs.map(inCurrentWording) };
}

/** Released versions showed notes, reasons and errors as they are stored. */
function inCurrentWording(run: RunJson): RunJson {
  const moduleList = run.moduleList.map((module) => ({
    ...module,
    note: shownNote(module.note),
    error: shownError(module.error),
  }));
  return { ...run, reason: shownReason(run.reason), moduleList };
}

function digest(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex');
}

// ── Recording ────────────────────────────────────────────────────────────────────────────────────────────────────

/** Every word of pipelines, on runs that succeed. */
const whole = `
name: whole
priority: 6
max-parallel: 3
env: { COLOUR: green }
params:
  who: { default: world, description: whom to greet }
  times: { type: integer, default: 3, min: 1, max: 9 }
modules:
  leave:
    description: Leaves files of all kinds, and a list.
    run: |
      echo "Grüße: $COLOUR \${{ params.who }} \${{ params.times }}"
      printf '#!/bin/sh\\necho "I am $1"\\n' > tool && chmod 700 tool
      mkdir -p 'site/more pages' && echo index > site/index.html && seq 9 > 'site/more pages/ümlaut'
      echo 'sizes=[1.50, "very large"]' >> "$SKEIN_OUTPUT"
    outputs: { tool: tool, site: site }
    retry: { attempts: 3, backoff: 100ms, jitter: false }
  pages:
    needs: leave
    foreach: \${{ needs.leave.outputs.site }}
    max-parallel: 2
    run: wc -l < "\${{ item.path }}" | tr -d ' ' > lines && echo "page=\${{ item.name }}" >> "$SKEIN_OUTPUT"
    outputs: { lines: lines }
  sizes:
    needs: leave
    foreach: \${{ needs.leave.outputs.sizes }}
    fail-fast: false
    run: echo "size=\${{ toJSON(item) }}" >> "$SKEIN_OUTPUT"
  prices: { foreach: [3.10, true, text], run: 'echo "price=\${{ item }}" >> "$SKEIN_OUTPUT"' }
  none: { foreach: [], run: echo never }
  known: { cache: true, run: echo known > known, outputs: { known: known } }
  steps:
    checkpoint: state every 1s
    retry: { attempts: 2, backoff: 100ms }
    run: |
      cd "$SKEIN_CHECKPOINT_DIR"
      [ -e step ] || { echo 1 > step.new; mv step.new step; sleep 2.5; exit 4; }
  last:
    needs: [pages, sizes, prices, none, known, steps]
    inputs: { LINES: "\${{ needs.pages.outputs.lines }}" }
    env: { SIZES: "\${{ join(needs.sizes.outputs.size, ' and ') }}" }
    mutex: printer
    limit: { key: licences, max: 2 }
    priority: 2
    requires: { cpu: 0.5, memory: 1MiB }
    timeout: 2m
    run: echo "said=$(cat "$LINES"/*/lines | paste -sd+ -) $SIZES" >> "$SKEIN_OUTPUT"
`;

const broken = `
name: broken
barrier: wave
modules:
  before: { run: 'echo "kept=yes" >> "$SKEIN_OUTPUT"' }
  goes-on: { foreach: [1, 2, 3], fail-fast: false, run: 'test \${{ item }} != 2' }
  bad:
    needs: before
    run: echo "on its way"; echo half > report; exit 3
    outputs: { report: report }
    outputs-on-failure: true
  once: { effectful: true, run: 'echo "fence=$SKEIN_FENCE"' }
  after: { needs: [bad, goes-on], run: echo never }
`;

/** Not over when the node is killed: `held` is executed, `gate` waits for a label that the next start gives. */
const live = `
name: live
params: { who: { default: everybody } }
modules:
  first: { run: 'seq 5 > numbers; echo "list=[1, 2]" >> "$SKEIN_OUTPUT"', outputs: { numbers: numbers } }
  held:
    needs: first
    inputs: { NUMBERS: "\${{ needs.first.outputs.numbers }}" }
    run: 'sleep 4; echo "lines=$(wc -l < "$NUMBERS" | tr -d " ")" >> "$SKEIN_OUTPUT"'
  gate: { needs: first, requires: { labels: [room=attic] }, run: 'echo "open=yes" >> "$SKEIN_OUTPUT"' }
  items: { needs: [first, gate], foreach: "\${{ needs.first.outputs.list }}", run: 'echo "i=\${{ item }}" >> "$SKEIN_OUTPUT"' }
  last:
    needs: [held, gate, items]
    run: 'echo "said=\${{ params.who }} \${{ needs.held.outputs.lines }} \${{ needs.gate.outputs.open }} \${{ join(needs.items.outputs.i) }}" >> "$SKEIN_OUTPUT"'
`;

const ENTRIES_AT_ONCE = 200;

/** One comes after 20,000 entries of the log: pauses are the smallest. */
async function untilSnapshot(node: TestNode): Promise<void> {
  const written = (): boolean =>
    readdirSync(join(node.dataDir, 'log')).some((file) => file.startsWith('snapshot-'));
  while (!written()) {
    const verbs = Array.from({ length: ENTRIES_AT_ONCE }, (_, at) => (at % 2 ? 'pause' : 'resume'));
    await Promise.all(
      verbs.map((verb) => node.ask('POST', `/api/v1/queue:${verb}`, undefined, {}, PATIENCE_MS)),
    );
  }
  await node.ask('POST', '/api/v1/queue:resume');
}

async function submitted(node: TestNode, pipeline: string, params = {}): Promise<string> {
  const { status, body } = await node.ask(
    'POST',
    '/api/v1/runs',
    { pipeline, params },
    {},
    PATIENCE_MS,
  );
  assert.equal(status, 202, JSON.stringify(body));
  return (body as RunJson).runId;
}

/** Each kind of run once. @returns those that are live. */
async function work(cluster: Cluster, node: TestNode): Promise<Record<string, string>> {
  for (const [pipeline, phase] of [
    [whole, 'succeeded'],
    [broken, 'failed'],
  ] as const) {
    const run = await cluster.final(await submitted(node, pipeline), node);
    const errors = run.moduleList.flatMap(({ name, error }) => (error ? { name, ...error } : []));
    assert.equal(run.phase, phase, JSON.stringify(errors));
  }
  const first = async (runId: string): Promise<unknown> =>
    cluster.run(runId, 'has begun', ({ modules }) => modules.succeeded > 0, node);
  const cancelled = await submitted(node, live);
  await first(cancelled);
  await node.ask('POST', `/api/v1/runs/${cancelled}:cancel`, { reason: 'not wanted any more' });
  await cluster.final(cancelled, node);
  const runs = [await submitted(node, live), await submitted(node, live, { who: 'late comers' })];
  for (const runId of runs) await first(runId);
  await node.ask('POST', `/api/v1/runs/${runs[1]!}:pause`, { reason: 'the disk is nearly full' });
  return { [runs[0]!]: 'everybody 5 yes 1,2', [runs[1]!]: 'late comers 5 yes 1,2' };
}

/** What the node says of all runs that are over, and of what they left. */
export async function told(node: TestNode): Promise<Pick<Recorded, 'runs' | 'blobs' | 'logs'>> {
  // A node that has just been elected may still be applying its log.
  const { runs: listed } = await node.get<{ runs: RunJson[] }>(
    '/api/v1/runs?limit=1000&consistency=strong',
  );
  const over = listed.filter(({ finishedAt }) => finishedAt !== null);
  const runs = await Promise.all(
    over.map(({ runId }) => node.get<RunJson>(`/api/v1/runs/${runId}`)),
  );
  const blobs: Record<string, string> = {};
  const logs: Record<string, string> = {};
  for (const { runId, moduleList } of runs) {
    for (const { name, files, tail } of moduleList) {
      for (const { cid } of Object.values(files))
        blobs[cid] = digest(await node.get(`/api/v1/blobs/${cid}/content`));
      const path = `${runId}/modules/${encodeURIComponent(name)}`;
      if (tail !== '') logs[path] = digest(await node.get(`/api/v1/runs/${path}/log`));
    }
  }
  return { runs, blobs, logs };
}

/** Takes the messages from this checkout, which therefore has to be that of the commit. */
export async function record(commit: string): Promise<void> {
  execFileSync('git', ['diff', '--exit-code', '--stat', commit, '--', 'src'], { stdio: 'inherit' });
  writeFileSync(join(folder, `${commit}.json`), `${JSON.stringify(allSaid(), null, 2)}\n`);
  recordFormats(commit);
  const { program, skip } = released(commit);
  assert.equal(skip, undefined);
  const cluster = new Cluster({ program, slots: 4 });
  try {
    await cluster.start(1);
    const [node] = cluster.alive;
    const early = await work(cluster, node!);
    await untilSnapshot(node!);
    const late = await work(cluster, node!);
    const { cellId } = await node!.status();
    const run = Object.keys(late)[0]!;
    const held = ({ moduleList }: RunJson): boolean =>
      moduleList.some(({ phase }) => phase === 'running');
    await cluster.run(run, 'is executed', held, node);
    const expected: Recorded = { cellId, ...(await told(node!)), live: { ...early, ...late } };
    await cluster.kill(node!);
    anonymise(node!.dataDir, cluster.root);
    pack(commit, node!.dataDir, expected);
  } finally {
    await cluster.end();
  }
}

/** Replaces the path of the key file and the identity of the host, which belong to this machine. */
function anonymise(dataDir: string, root: string): void {
  const keyring = join(dataDir, 'keyring.json');
  writeFileSync(keyring, readFileSync(keyring, 'utf8').replaceAll(root, '/nonexistent'));
  const file = join(dataDir, HOST_FILE);
  const host = JSON.parse(readFileSync(file, 'utf8')) as object;
  writeFileSync(file, JSON.stringify({ ...host, name: 'host', machine: 'machine', boot: 'boot' }));
}

function pack(commit: string, dataDir: string, expected: Recorded): void {
  const left = ['node.sock*', 'lock*', 'work', 'reserve*'].flatMap((name) => ['--exclude', name]);
  const owner = ['--owner', '0', '--group', '0', '--numeric-owner', '--sort', 'name'];
  const archive = join(folder, `${commit}.tar.gz`);
  execFileSync('tar', ['c', '-I', 'gzip -9', '-f', archive, '-C', dataDir, ...owner, ...left, '.']);
  writeFileSync(join(folder, `${commit}.expected.json`), `${JSON.stringify(expected)}\n`);
}
