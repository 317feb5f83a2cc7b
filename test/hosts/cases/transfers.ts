/** File transfers between versions, over slow links, and through failures. */
import assert from 'node:assert/strict';
import { statSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { released } from '../../e2e/support/released.ts';
import { script, type TestNode } from '../../e2e/support/test-node.ts';
import { until } from '../../e2e/support/until.ts';
import { LAST_RELEASE } from '../../protocol/releases.ts';
import { firewall, skein } from '../support/commands.ts';
import { connected } from '../support/connections.ts';
import {
  assertNoElectionSince,
  fetchAt,
  fileOf,
  limitUplink,
  MIB,
  put,
  shapingProblem,
  untilPartlyAt,
  type TestBlob,
} from '../support/transfers.ts';
import type { HostCase } from '../support/world.ts';

/** At this rate, a transfer of 32 MiB lasts long enough to be interrupted on a slow machine. */
const PACED_MBIT = 8;
const FAST_MBIT = 1000;
/** With this profile, a pause of a second on a busy machine causes no election. */
const profile = 'wifi';
/** The debug log shows the streams. */
const env = { SKEIN_LOG_LEVEL: 'debug' };

function streamsOf(node: TestNode): number {
  return node.lines.filter(({ event }) => event === 'blob-stream-opened').length;
}

const mixedVersions: HostCase = {
  name: 'mixed-transfers',
  what: `this build and the last release exchange files directly, through a relay and during a key rotation`,
  hosts: 4,
  size: 0,
  profile,
  env,
  impossible: () => shapingProblem() || (released(LAST_RELEASE.commit).skip ?? false),
  async body(world) {
    const { cluster, lan } = world;
    const args = ['--no-mdns', '--bootstrap', lan.host(0).address];
    const launch = async (name: string, program = script): Promise<TestNode> => {
      const node = await cluster.launch(name, { program, args });
      await cluster.ready();
      return node;
    };
    for (const index of [1, 2, 3]) firewall(world, index);
    const old = await launch('n1', released(LAST_RELEASE.commit).program);
    const [hub, near, far] = [await launch('n0'), await launch('n2'), await launch('n3')];
    for (const [one, other, transport] of [
      [old, hub, 'tcp'],
      [old, near, 'relay'],
      [near, far, 'relay'],
    ] as const) {
      await connected(one, other, transport);
      await fetchAt(other, await put(world, one, 5 * MIB));
      await fetchAt(one, await put(world, other, 5 * MIB));
    }
    // A relayed connection carries no stream of its own.
    assert.deepEqual([near, far].map(streamsOf), [0, 0]);

    const transfers: [TestNode, TestBlob][] = [];
    for (const [from, to] of [
      [old, hub],
      [hub, old],
      [hub, near],
      [near, hub],
    ] as const)
      transfers.push([to, await put(world, from, 32 * MIB)]);
    for (const node of [old, hub, near]) limitUplink(world, node, PACED_MBIT);
    const rotate = async (): Promise<void> => {
      for (const [to, blob] of transfers) await untilPartlyAt(to, blob, 0);
      assert.match(await skein(world, hub, 'key', 'rotate'), /^Rotated the cluster key on 4 nodes/);
      // Every transfer must have outlasted the rotation.
      for (const [to, blob] of transfers) await untilPartlyAt(to, blob, 0);
      for (const node of [old, hub, near]) limitUplink(world, node, FAST_MBIT);
    };
    await Promise.all([rotate(), ...transfers.map(([to, blob]) => fetchAt(to, blob))]);
    await fetchAt(hub, await put(world, far, MIB));
    for (const node of [hub, near, far]) assert.ok(streamsOf(node) > 0, node.name);
  },
};

const slowLink: HostCase = {
  name: 'full-slow-link',
  what: "files fill the leader's link of 6 Mbit/s in both directions: they arrive, and there is no election",
  hosts: 3,
  profile,
  env,
  impossible: shapingProblem,
  async body(world) {
    const { leader, others } = await world.court();
    const transfers: [TestNode, TestBlob][] = [];
    // One stream begins on the slow link. The other has already adapted to a fast one.
    await fetchAt(others[0]!, await put(world, leader, 16 * MIB));
    for (const other of others) {
      transfers.push([other, await put(world, leader, 5 * MIB)]);
      transfers.push([leader, await put(world, other, 5 * MIB)]);
    }
    const { term } = await leader.status();
    for (const node of world.cluster.alive) limitUplink(world, node, 6);
    await Promise.all(transfers.map(([to, blob]) => fetchAt(to, blob)));
    await assertNoElectionSince(world, term);
    assert.ok(streamsOf(leader) >= 2);
    for (const node of world.cluster.alive)
      assert.equal(node.event('blob-stream-failed'), undefined);
  },
};

const failures: HostCase = {
  name: 'transfer-failures',
  what: 'a copy is corrupt, then a receiver and a sender are killed: the files arrive, and there is no election',
  hosts: 3,
  profile,
  env,
  impossible: shapingProblem,
  async body(world) {
    const { cluster } = world;
    const { leader, others } = await world.court();
    const [source, target] = others as [TestNode, TestNode];
    const { term } = await leader.status();

    // The file keeps its times, so only the receiver's hash can notice the change.
    const rotten = await put(world, source, 2 * MIB);
    const { atime, mtime } = statSync(fileOf(source, rotten));
    writeFileSync(fileOf(source, rotten), rotten.bytes.with(MIB, rotten.bytes[MIB]! ^ 1));
    utimesSync(fileOf(source, rotten), atime, mtime);
    await assert.rejects(fetchAt(target, rotten), /BLOB_NOT_FOUND/);
    assert.ok(target.event('blob-damaged'));
    await skein(world, leader, 'blob', 'put', join(cluster.root, 'file'));
    await fetchAt(target, rotten);
    assert.ok(streamsOf(source) > 0);

    const large = await put(world, source, 48 * MIB);
    await fetchAt(leader, large);
    for (const node of [leader, source]) limitUplink(world, node, PACED_MBIT);
    const interrupted = assert.rejects(fetchAt(target, large));
    await untilPartlyAt(target, large, 1);
    await cluster.kill(target);
    await interrupted;
    const restarted = await cluster.launch(target.name);
    await cluster.ready();

    const streamsBefore = streamsOf(source);
    const killSource = async (): Promise<void> => {
      await until('the source is sending', () => streamsOf(source) > streamsBefore);
      await cluster.kill(source);
      await untilPartlyAt(restarted, large, 1);
      limitUplink(world, leader, FAST_MBIT);
    };
    await Promise.all([fetchAt(restarted, large), killSource()]);
    await assertNoElectionSince(world, term);
  },
};

export const transferCases: readonly HostCase[] = [mixedVersions, slowLink, failures];
