/** Hosts that share two networks, of which one fails for a while. */
import assert from 'node:assert/strict';
import { run } from '../../../sim/hosts/shell.ts';
import type { NodeListJson } from '../../../src/http/views/cluster.ts';
import { WAIT_FOR_QUORUM } from '../../e2e/support/cluster.ts';
import type { TestNode } from '../../e2e/support/test-node.ts';
import { never, until } from '../../e2e/support/until.ts';
import { firewall, skein } from '../support/commands.ts';
import {
  assertNoElectionSince,
  fetchAt,
  limitUplink,
  MIB,
  put,
  shapingProblem,
  untilPartlyAt,
} from '../support/transfers.ts';
import type { HostCase, World } from '../support/world.ts';

const SECOND_NETWORK = '10.78.0';
/** These name both addresses of `n1`. */
const JOIN_ARGS = ['--no-mdns', '--bootstrap', '10.77.0.2', '--bootstrap', `${SECOND_NETWORK}.2`];
/** The manual promises a return to the better path within this time. */
const RETURN_MS = 45_000;

type Pair = readonly [TestNode, TestNode];

/** Starts one node and then another, which dials both of its addresses, as after `skein join`. */
async function startPair({ lan, cluster }: World, device: string): Promise<Pair> {
  lan.connect(lan.host(0), lan.host(1), device, SECOND_NETWORK);
  const inviter = await cluster.launch('n1', { args: ['--no-mdns'] });
  await cluster.ready();
  const joiner = await cluster.launch('n0', { args: JOIN_ARGS });
  await cluster.ready();
  return [joiner, inviter];
}

/** Returns what `n0` reports about `n1`, or the reverse. */
async function peerOf(node: TestNode): Promise<NodeListJson['nodes'][number]> {
  return (await node.get<NodeListJson>('/api/v1/nodes')).nodes.find(
    ({ self, name }) => !self && name !== 'n2',
  )!;
}

async function untilInUse(node: TestNode, host: string, withinMs?: number): Promise<void> {
  const isInUse = async (): Promise<boolean> =>
    (await peerOf(node)).addressInUse === `${host}:9000`;
  await until(`${node.name} uses ${host}`, isInUse, withinMs);
}

function onHost(world: World, node: TestNode, command: string): string {
  return run('ip', ['netns', 'exec', world.home(node).namespace, ...command.split(' ')]);
}

function connectionCount(world: World, node: TestNode): number {
  return onHost(world, node, 'ss -Htn state established').match(/:9000\b/g)?.length ?? 0;
}

/** Only gossip tells a connected peer about a new address. */
async function assertGossip(world: World, pair: Pair): Promise<void> {
  for (const [index, node] of pair.entries()) {
    const host = `172.${18 + index}.0.1`;
    world.lan.addInterface(world.home(node), 'docker0', `${host}/16`);
    await until(`a beacon of ${node.name} arrives`, async () =>
      (await peerOf(pair[1 - index]!)).addresses.some((address) => address.includes(host)),
    );
  }
  for (const node of pair) assert.equal((await peerOf(node)).state, 'alive');
}

async function loseOneConnection(world: World): Promise<void> {
  const pair = await startPair(world, 'wlan0');
  const [joiner, inviter] = pair;
  await until('both networks have a connection', () => connectionCount(world, joiner) >= 2);
  const before = (await peerOf(joiner)).addressInUse!;
  const device = before.startsWith(SECOND_NETWORK) ? 'wlan0' : 'eth0';
  onHost(world, inviter, `ip link set ${device} down`);
  await until('both nodes have closed that connection', () =>
    pair.every((node) => connectionCount(world, node) === 1),
  );
  onHost(world, inviter, `ip link set ${device} up`);
  await world.cluster.ready();
  assert.notEqual((await peerOf(joiner)).addressInUse, before);
  await assertGossip(world, pair);
}

async function returnToTheLan(world: World): Promise<void> {
  const { lan, cluster } = world;
  // Only three voters can hold an election, and all their connections will move.
  for (const index of [0, 1])
    lan.connect(lan.host(index), lan.host(2), `wg1${index}`, `10.79.${index}`);
  const pair = await startPair(world, 'wg0');
  await cluster.launch('n2', { args: JOIN_ARGS });
  await cluster.ready();
  const [joiner, inviter] = pair;
  await untilInUse(joiner, lan.host(1).address);
  for (const host of lan.hosts) lan.unplug(host);
  await untilInUse(joiner, `${SECOND_NETWORK}.2`);
  await cluster.ready();

  // Through the tunnel, these transfers would take longer than `fetchAt` waits.
  const blobs = [await put(world, inviter, 64 * MIB), await put(world, joiner, 64 * MIB)];
  for (const node of pair) limitUplink(world, node, 4, 'wg0');
  const { term } = await joiner.status();
  const repair = async (): Promise<void> => {
    for (const [index, node] of pair.entries()) await untilPartlyAt(node, blobs[index]!, 0);
    lan.heal();
    await untilInUse(joiner, lan.host(1).address, RETURN_MS);
  };
  await Promise.all([repair(), ...pair.map((node, index) => fetchAt(node, blobs[index]!))]);
  await until('no tunnel is in use', () =>
    pair.every((node) => !/10\.7[89]\./.test(onHost(world, node, 'ss -Htn state established'))),
  );
  await assertNoElectionSince(world, term);
  assert.match(await skein(world, joiner, 'node', 'view', 'n1'), /^In use: +10\.77\.0\.2:9000$/m);
  await assertGossip(world, pair);
}

/** The leader has a firewall, so it must dial an address that only a beacon reports. */
async function gainALan(world: World): Promise<void> {
  const { lan, cluster } = world;
  lan.connect(lan.host(0), lan.host(1), 'wg0', SECOND_NETWORK);
  for (const host of lan.hosts) lan.unplug(host);
  const leader = await cluster.launch('n1', { args: ['--no-mdns'] });
  await cluster.ready();
  await cluster.launch('n0', {
    args: ['--no-mdns', '--no-vote', '--bootstrap', `${SECOND_NETWORK}.2`],
  });
  await untilInUse(leader, `${SECOND_NETWORK}.1`);
  lan.heal();
  firewall(world, 1);
  await untilInUse(leader, lan.host(0).address, RETURN_MS);
}

/** Each host has the interface `wg0` on another of the two networks, so each prefers the other path. */
async function disagree(world: World): Promise<void> {
  const { lan, cluster } = world;
  lan.connect(lan.host(0), lan.host(1), 'wlan0', SECOND_NETWORK);
  for (const [index, device] of ['eth0', 'wlan0'].entries())
    for (const change of [`${device} down`, `${device} name wg0`, 'wg0 up'])
      run('ip', ['-n', lan.host(index).namespace, 'link', 'set', ...change.split(' ')]);
  for (const name of ['n1', 'n0']) await cluster.launch(name, { args: JOIN_ARGS });
  await cluster.ready();
  const disconnections = (): number =>
    cluster.alive
      .flatMap(({ lines }) => lines)
      .filter(({ event }) => event === 'member-disconnected').length;
  // Each node tries its favourite once, which both may log.
  const allowed = disconnections() + 4;
  await never('the path keeps changing', () => disconnections() > allowed, 3 * RETURN_MS);
}

/** Without a takeover, the outage is not followed by a merge, which would start a new term. */
const common = { hosts: 2, size: 0, profile: 'wifi', env: WAIT_FOR_QUORUM } as const;

export const pathCases: readonly HostCase[] = [
  {
    ...common,
    name: 'two-networks',
    what: 'gossip continues after the loss of one of two connections',
    body: loseOneConnection,
  },
  {
    ...common,
    name: 'better-path',
    hosts: 3,
    what: 'transfers in progress return from a tunnel to the repaired LAN, without an election',
    impossible: shapingProblem,
    body: returnToTheLan,
  },
  {
    ...common,
    name: 'late-lan',
    what: 'nodes that met through a tunnel move to a LAN that comes up later',
    body: gainALan,
  },
  {
    ...common,
    name: 'disputed-path',
    what: 'two nodes that prefer different paths settle on one',
    long: true,
    env: { SKEIN_LOG_LEVEL: 'debug' },
    body: disagree,
  },
];
