/** Hosts whose network itself changes: another address, a cable out, interfaces that look alike on every machine. */
import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';
import { timingProfiles } from '../../../src/options/timing.ts';
import { layers } from '../../e2e/support/pipelines.ts';
import { until } from '../../e2e/support/until.ts';
import type { HostCase, World } from '../support/world.ts';

/** So that the cell is stalled without doubt. */
const MORE_MS = 3000;
/** The longest wait between two dials, and then some. */
const RETURN_MS = 20_000;

const moved: HostCase = {
  name: 'moved',
  what: 'peers find the leader after its IP address changes',
  hosts: 3,
  long: true,
  async body(world) {
    const { cluster } = world;
    const { leader, others } = await world.court();
    world.lan.move(world.home(leader));
    const runId = await cluster.submit(others[0]!, layers(cluster.ledger, 4, 4, 0.1));
    await cluster.final(runId, others[0]);
    await cluster.ready();
    await cluster.check();
  },
};

const unplugged: HostCase = {
  name: 'unplugged',
  what: 'the cluster continues while the leader is unplugged beyond the stall timeout, and the leader rejoins',
  hosts: 3,
  long: true,
  async body(world) {
    const { cluster } = world;
    const { leader, others } = await world.court();
    const { cellId } = await leader.status();
    world.lan.unplug(world.home(leader));
    await world.successor(leader, others);
    const runId = await cluster.submit(others[0]!, layers(cluster.ledger, 4, 4, 0.1));
    await cluster.final(runId, others[0]);
    await until('it says that it has no quorum', async () => !(await leader.status()).quorum);
    await pause(timingProfiles.default.stalledMs + MORE_MS);
    world.lan.heal();
    const status = await until('all are of one mind again', () => cluster.ready(), RETURN_MS);
    assert.equal(status.cellId, cellId);
    await cluster.check();
  },
};

const alike: HostCase = {
  name: 'alike-interfaces',
  what: 'a cell forms although every host has a container bridge with the same address',
  hosts: 3,
  size: 0,
  long: true,
  async body(world) {
    const { cluster, lan } = world;
    for (const host of lan.hosts) lan.addInterface(host, 'docker0', '172.17.0.1/16');
    await cluster.start(3);
    const runId = await cluster.submit(cluster.node('n0'), layers(cluster.ledger, 4, 4, 0.1));
    await cluster.final(runId, cluster.node('n2'));
    const { leader } = await world.court();
    await cluster.kill(leader);
    await cluster.launch(leader.name);
    await cluster.ready();
    await cluster.check();
  },
};

/** The cell forms, works, and is there again after each node was lost once. */
async function formsAndReturns(world: World, size: number): Promise<void> {
  const { cluster } = world;
  await cluster.start(size);
  for (const { name } of cluster.alive) {
    const runId = await cluster.submit(cluster.node(name), layers(cluster.ledger, 4, 2, 0.1));
    await cluster.final(runId, cluster.node('n0'));
    await cluster.kill(cluster.node(name));
    await cluster.launch(name);
    await cluster.ready();
  }
  await cluster.check();
}

const oneCable: HostCase = {
  name: 'one-cable',
  what: 'two hosts with only link-local IPv6 addresses form one cell',
  hosts: 2,
  size: 0,
  long: true,
  async body(world) {
    for (const host of world.lan.hosts) world.lan.takeAddresses(host);
    await formsAndReturns(world, 2);
  },
};

const ip6Only: HostCase = {
  name: 'ipv6-only',
  what: 'a cell forms on a network without IPv4',
  hosts: 3,
  size: 0,
  long: true,
  async body(world) {
    for (const host of world.lan.hosts) world.lan.takeIp4(host);
    await formsAndReturns(world, 3);
  },
};

/** Two nodes that run by themselves, since their switch lets nothing through, get a cable of their own. */
async function joinedByCable({ cluster, lan }: World, network?: string): Promise<void> {
  lan.isolate(lan.host(0));
  for (const name of ['n0', 'n1']) {
    await cluster.launch(name);
    await cluster.ready([cluster.node(name)]);
  }
  lan.connect(lan.host(0), lan.host(1), 'usb0', network);
  await until('they found each other', () => cluster.ready(), RETURN_MS);
  const runId = await cluster.submit(cluster.node('n0'), layers(cluster.ledger, 4, 4, 0.1));
  await cluster.final(runId, cluster.node('n1'));
  await cluster.check();
}

const pluggedIn: HostCase = {
  name: 'plugged-in',
  what: 'two isolated nodes merge when linked by a cable without configured addresses',
  hosts: 2,
  size: 0,
  body: (world) => joinedByCable(world),
};

const secondCard: HostCase = {
  name: 'second-card',
  what: 'two isolated nodes merge when linked by an IPv4-only cable',
  hosts: 2,
  size: 0,
  long: true,
  body: (world) => joinedByCable(world, '10.78.0'),
};

export const placeCases: readonly HostCase[] = [
  moved,
  unplugged,
  alike,
  oneCable,
  ip6Only,
  pluggedIn,
  secondCard,
];
