/**
 * Tests that `log check` reports what is readable in a damaged log, and that `log recover` restores
 * it without deleting anything.
 */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import { encodeValue } from '../../../src/core/cell/tables/values.ts';
import { encodeStoredRun } from '../../../src/core/cell/occasions/stored-run.ts';
import { memberId, nodeId, type NodeId } from '../../../src/core/lib/ids.ts';
import { acquireDataDir } from '../../../src/io/data-dir/data-dir.ts';
import { loadNodeKey } from '../../../src/io/key/node-key.ts';
import { checkLog } from '../../../src/io/log-directory/check-log.ts';
import { segmentFile } from '../../../src/runtime/storage/names.ts';
import { decodeSnapshot, snapshotSlices } from '../../../src/runtime/storage/snapshot-file.ts';
import { module, spec } from '../../core/cell/support/cells.ts';
import {
  acceptedRuns,
  DiskNode,
  filesOf,
  flipped,
  framesOf,
  joinedBy,
  visitedBy,
  withCommand,
  without,
  type Image,
} from '../../runtime/storage/accepted-runs.ts';
import { TestBed } from '../harness.ts';

class Machine {
  readonly bed: TestBed;
  readonly dataDir: string;
  readonly nodeId: NodeId;

  private constructor(bed: TestBed, dataDir: string, nodeId: NodeId) {
    this.bed = bed;
    this.dataDir = dataDir;
    this.nodeId = nodeId;
  }

  static async make(t: TestContext): Promise<Machine> {
    const bed = new TestBed(t);
    const dataDir = join(bed.home, 'data', 'skein', '0');
    mkdirSync(dataDir, { recursive: true });
    return new Machine(bed, dataDir, (await loadNodeKey(dataDir)).nodeId);
  }

  accepted(count: number, more: Partial<ModuleSpec> = {}): Image {
    return acceptedRuns(count, Infinity, this.nodeId, more);
  }

  store(image: Image, name = 'log'): void {
    const folder = join(this.dataDir, name);
    mkdirSync(folder, { recursive: true });
    for (const [file, bytes] of image) writeFileSync(join(folder, file), bytes);
  }

  stored(name: string): Image {
    const folder = join(this.dataDir, name);
    return new Map(
      readdirSync(folder).map((file) => [file, Uint8Array.from(readFileSync(join(folder, file)))]),
    );
  }

  get aside(): readonly string[] {
    return readdirSync(this.dataDir).filter((name) => name.startsWith('log-set-aside-'));
  }

  /** The IDs of the runs in the log that the node would use at its next start. */
  ids(name = 'log'): string[] {
    const checked = checkLog(join(this.dataDir, name), this.nodeId);
    return [...checked.salvaged.state.runs.values()].map(({ runId }) => runId);
  }
}

function damaged(image: Image): Image {
  const [segment] = filesOf(image).segments as [string];
  const frames = framesOf(image, segment);
  return flipped(image, segment, frames[Math.floor(frames.length / 2)]! + 40);
}

test('the CLI shows a damaged log, and recovers its readable entries after confirmation', async (t) => {
  const machine = await Machine.make(t);
  const image = damaged(machine.accepted(20));
  machine.store(image);
  const ids = machine.ids();
  assert.equal(ids.length, 19);
  const shown = await machine.bed.run(['log', 'check']);
  assert.equal(shown.code, 1);
  assert.match(shown.stdout, /damaged \(log-0+1, byte \d+: .*\n.*19 readable, 19 of them active/);
  const data = JSON.parse((await machine.bed.run(['log', 'check', '-o', 'json'])).stdout);
  assert.deepEqual([data.state, data.runs, data.lost.entries], ['damaged', 19, 1]);

  const unasked = await machine.bed.run(['log', 'recover']);
  assert.equal(unasked.code, 2);
  const refused = await machine.bed.run(['log', 'recover'], { tty: true, stdin: 'n\n' });
  assert.match(refused.stdout, /Nothing was changed/);
  assert.deepEqual(machine.stored('log'), image);
  assert.deepEqual(machine.aside, []);

  const done = await machine.bed.run(['log', 'recover'], { tty: true, stdin: 'y\n' });
  assert.equal(done.code, 0, done.stderr);
  assert.equal(checkLog(join(machine.dataDir, 'log'), machine.nodeId).inspected.type, 'whole');
  assert.deepEqual(machine.ids(), ids, 'the runs have the ids that they had');
  assert.deepEqual(machine.stored(machine.aside[0]!), image, 'the damaged log is kept as it was');
  assert.match((await machine.bed.run(['log', 'recover', '--yes'])).stdout, /The log is intact/);
});

test('restoring an archived log archives the current one', async (t) => {
  const machine = await Machine.make(t);
  const [earlier, present] = [machine.accepted(5), machine.accepted(3)];
  machine.store(earlier, 'log-set-aside-2026-01-01T00-00-00');
  machine.store(present);
  const folder = join(machine.dataDir, 'log-set-aside-2026-01-01T00-00-00');
  const done = await machine.bed.run(['log', 'recover', folder, '--yes']);
  assert.equal(done.code, 0, done.stderr);
  assert.match(done.stdout, /The current log, with 3 runs, will be set aside/);
  assert.deepEqual(machine.stored('log'), earlier);
  assert.deepEqual(
    machine.aside.map((name) => machine.stored(name)),
    [present],
  );
});

test('log recovery lists possible log replicas, and creates a separate cluster if forced', async (t) => {
  for (const as of ['voters', 'standbys'] as const) {
    const machine = await Machine.make(t);
    const image = damaged(joinedBy(machine.accepted(20), 'branta', as));
    machine.store(image);
    const before = machine.ids();
    const refused = await machine.bed.run(['log', 'recover', '--yes']);
    assert.equal(refused.code, 6);
    assert.match(refused.stderr, /branta may have an intact copy of the log/);
    assert.deepEqual(machine.stored('log'), image);
    const forced = await machine.bed.run(['log', 'recover', '--yes', '--force']);
    assert.equal(forced.code, 0, forced.stderr);
    const after = machine.ids();
    assert.equal(after.length, 19);
    assert.ok(
      after.every((id) => !before.includes(id)),
      'what others have is never mixed with it',
    );
  }
});

test('log recovery identifies replicas from a damaged snapshot where possible', async (t) => {
  const places = [
    {
      at: (bytes: Uint8Array) => bytes.length - 20,
      refused: /branta may have an intact copy of the log/,
    },
    { at: () => 12, refused: /other nodes may have an intact copy of the log/ },
  ];
  for (const { at, refused } of places) {
    const machine = await Machine.make(t);
    const image = new Map(acceptedRuns(30, 5, machine.nodeId));
    const { segments, snapshots } = filesOf(image);
    assert.notEqual(segments[0], segmentFile(1));
    for (const file of snapshots) {
      const { meta, sections } = decodeSnapshot(image.get(file)!);
      const voters = [...meta.config.voters, memberId(nodeId('branta'), '1')];
      const joined = { meta: { ...meta, config: { ...meta.config, voters } }, sections };
      const bytes = Buffer.concat(Array.from(snapshotSlices(joined), (part) => part.slice()));
      bytes[at(bytes)]! ^= 4;
      image.set(file, bytes);
    }
    machine.store(image);
    const before = machine.ids();
    const asked = await machine.bed.run(['log', 'recover', '--yes']);
    assert.match(asked.stderr, refused);
    const forced = await machine.bed.run(['log', 'recover', '--yes', '--force']);
    assert.equal(forced.code, 0, forced.stderr);
    assert.ok(machine.ids().every((id) => !before.includes(id)));
  }
});

test('log recovery treats a member as a possible replica even if its join entry was lost', async (t) => {
  const machine = await Machine.make(t);
  const image = damaged(visitedBy(machine.accepted(20), 'branta'));
  machine.store(image);
  const asked = await machine.bed.run(['log', 'recover', '--yes']);
  assert.match(asked.stderr, /branta may have an intact copy of the log/);
});

test('log recovery restores a lost node identity if the log is intact and has several voters', async (t) => {
  const machine = await Machine.make(t);
  const image = joinedBy(machine.accepted(4), 'branta', 'voters');
  machine.store(without(image, 'identity'));
  const done = await machine.bed.run(['log', 'recover', '--yes']);
  assert.equal(done.code, 0, done.stderr);
  assert.deepEqual(machine.stored('log'), image);
});

test('log recovery pauses runs whose effectful modules may already have executed', async (t) => {
  const machine = await Machine.make(t);
  machine.store(damaged(machine.accepted(4, { effectful: true })));
  const done = await machine.bed.run(['log', 'recover', '--yes']);
  assert.equal(done.stdout.match(/skein runs resume \w+/g)?.length, 3);
  const { salvaged } = checkLog(join(machine.dataDir, 'log'), machine.nodeId);
  assert.ok([...salvaged.state.runs.values()].every(({ phase }) => phase === 'paused'));
});

test('log recovery lists webhooks whose redelivery could repeat a side effect', async (t) => {
  const machine = await Machine.make(t);
  const now = 1_700_000_000_500;
  const webhook = {
    provider: 'github',
    secret: 'HOOK',
    events: [],
    branches: [],
    tags: [],
    payload: '',
    params: {},
    runsMax: 1,
    fetches: false,
  } as const;
  let image = withCommand(machine.accepted(20), { type: 'level', now, level: 5 });
  const sketches = { build: { cache: true }, deploy: { effectful: true }, mail: {} } as const;
  for (const [name, sketch] of Object.entries(sketches)) {
    const value = encodeValue('triggers', {
      on: { schedule: [], overlap: 'default', catchUpMs: 0, webhook },
      spec: encodeStoredRun(spec([module(name, [], sketch)])),
      by: '',
      placeholders: [],
    });
    image = withCommand(image, {
      type: 'trigger',
      now,
      wall: now,
      action: 'put',
      name,
      row: '',
      value,
    });
  }
  machine.store(damaged(image));
  const { stdout } = await machine.bed.run(['log', 'recover', '--yes']);
  const listed = stdout.match(/\w+(?= cannot recognise webhook deliveries)/g);
  assert.deepEqual(listed, ['deploy', 'mail']);
});

test('log recovery refuses to modify the log of a running node', async (t) => {
  const machine = await Machine.make(t);
  const image = damaged(machine.accepted(2));
  machine.store(image);
  const held = await acquireDataDir({ dataDir: machine.dataDir, env: machine.bed.env });
  const locked = await machine.bed.run(['log', 'recover', '--yes']);
  held.release();
  assert.equal(locked.code, 6);
  assert.match(locked.stderr, /is running/);
  assert.deepEqual(machine.stored('log'), image);
  assert.equal((await machine.bed.run(['log', 'check', machine.bed.home])).code, 2);
});

test('`log set-aside` keeps the log as it was, and `log recover` brings it back', async (t) => {
  const machine = await Machine.make(t);
  const image = joinedBy(machine.accepted(4), 'branta', 'voters');
  machine.store(image);
  for (const said of [/^Set aside: /, /empty already/])
    assert.match((await machine.bed.run(['log', 'set-aside'])).stdout, said);
  assert.deepEqual(
    machine.aside.map((name) => machine.stored(name)),
    [image],
  );
  assert.deepEqual([...machine.stored('log').keys()], ['works-for']);

  const aside = join(machine.dataDir, machine.aside[0]!);
  assert.equal((await machine.bed.run(['log', 'set-aside', aside])).code, 2);
  assert.equal((await machine.bed.run(['log', 'recover', aside, '--yes'])).code, 0);
  assert.deepEqual(machine.stored('log'), image);
});

test('`log set-aside` refuses the log of the only voter', async (t) => {
  const machine = await Machine.make(t);
  const image = joinedBy(machine.accepted(4), 'branta', 'standbys');
  machine.store(image);
  const { code, stderr } = await machine.bed.run(['log', 'set-aside']);
  assert.equal(code, 2);
  assert.match(stderr, /lists no other voter/);
  assert.deepEqual([machine.stored('log'), machine.aside], [image, []]);
});

test('the node, `log check` and `log recover` agree about an entry that cannot be read', async (t) => {
  const machine = await Machine.make(t);
  const pause = { type: 'queuePause', now: 1, on: true, reason: '' } as const;
  const unreadable = withCommand(machine.accepted(3), { ...pause, on: 'yes' as never });
  const image = withCommand(unreadable, pause);
  const { reason } = new DiskNode(image, {}, machine.nodeId).start().host.damaged!;
  assert.match(reason, /^entry \d+ cannot be read: field 2 is not true or false$/);

  machine.store(image);
  const checked = await machine.bed.run(['log', 'check', '-o', 'json']);
  const data = JSON.parse(checked.stdout);
  assert.deepEqual([checked.code, data.state, data.lost.entries], [1, 'damaged', 1]);
  assert.ok(data.damage.endsWith(reason));

  assert.equal((await machine.bed.run(['log', 'recover', '--yes'])).code, 0);
  assert.equal(new DiskNode(machine.stored('log'), {}, machine.nodeId).start().runs, 3);
});
