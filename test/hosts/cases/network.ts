/** Cuts and broken connections between hosts, while runs go on and clients ask. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { withClients } from '../../e2e/support/clients.ts';
import { WAIT_FOR_QUORUM } from '../../e2e/support/cluster.ts';
import { endingAt, layers } from '../../e2e/support/pipelines.ts';
import { never, until } from '../../e2e/support/until.ts';
import type { TestNode } from '../../e2e/support/test-node.ts';
import { connected, transportBetween } from '../support/connections.ts';
import type { HostCase, World } from '../support/world.ts';

/** L1 asks for 3 E + 1 s on a machine that does nothing else. */
const TAKEOVER_MS = 5000;
/** Several election timeouts. */
const QUIET_MS = 5000;

const discovery: HostCase = {
  name: 'discovery',
  long: true,
  what: 'five unconfigured hosts discover each other by mDNS and form one cell with five voters',
  async body({ cluster }) {
    const statuses = await Promise.all(cluster.alive.map((node) => node.status()));
    assert.equal(new Set(statuses.map((status) => status.cellId)).size, 1);
    for (const status of statuses) assert.equal(status.voters.length, 5);
    const runId = await cluster.submit(cluster.node('n0'), layers(cluster.ledger, 5, 3, 0.05));
    await cluster.final(runId, cluster.node('n4'));
    await cluster.check();
  },
};

/** A run is in its middle, `fault` happens, and the node that it was submitted at sees it end. */
async function inTheMiddle(
  { cluster }: World,
  contact: TestNode,
  fault: () => Promise<void> | void,
): Promise<void> {
  const gate = join(cluster.root, randomUUID());
  const runId = await cluster.submit(contact, endingAt(gate, layers(cluster.ledger, 6, 6, 0.2)));
  await cluster.middle(runId, contact);
  await fault();
  writeFileSync(gate, '');
  await cluster.final(runId, contact);
}

const split: HostCase = {
  name: 'split',
  // On a busy machine the partition outlasts the takeover delay, and two cells are not linearizable.
  // The case `halves` covers that takeover.
  env: WAIT_FOR_QUORUM,
  what: 'in a 3|2 partition with the leader in the minority, the majority continues and each result is recorded once',
  async body(world) {
    const { cluster } = world;
    const { leader, others } = await world.court();
    const [companion, ...three] = others;
    await withClients(cluster, async () => {
      await inTheMiddle(world, three[0]!, async () => {
        world.cut([leader, companion!], three);
        await world.successor(leader, three);
      });
      await world.heal();
    });
    await cluster.check();
  },
};

const isolatedLeader: HostCase = {
  name: 'isolated-leader',
  long: true,
  what: 'an isolated leader is replaced within 5 s, steps down, and rejoins as a follower',
  async body(world) {
    const { cluster } = world;
    const { leader, others } = await world.court();
    await inTheMiddle(world, others[0]!, async () => {
      world.lan.isolate(world.home(leader));
      const cutAt = performance.now();
      await world.successor(leader, others);
      const tookMs = performance.now() - cutAt;
      assert.ok(tookMs < TAKEOVER_MS, `a leader after ${Math.round(tookMs)} ms`);
      await until('it steps down', async () => !(await leader.status()).quorum);
    });
    await world.heal();
    assert.notEqual((await cluster.leader()).name, leader.name, 'its return deposes nobody');
    await cluster.check();
  },
};

const deafLeader: HostCase = {
  name: 'deaf-leader',
  long: true,
  what: 'a leader that can send but not receive steps down, and the run finishes',
  async body(world) {
    const { cluster } = world;
    const { leader, others } = await world.court();
    await inTheMiddle(world, others[0]!, async () => {
      world.lan.deafen([world.home(leader)]);
      await world.successor(leader, others);
    });
    await world.heal();
    await cluster.check();
  },
};

const muteFollower: HostCase = {
  name: 'mute-follower',
  long: true,
  what: 'a follower that can receive but not send has its modules requeued, and causes no election',
  async body(world) {
    const { cluster } = world;
    const { leader, others } = await world.court();
    const { term } = await leader.status();
    await inTheMiddle(world, leader, () => world.lan.mute([world.home(others[0]!)]));
    await never('a change of leader', async () => (await leader.status()).term !== term, QUIET_MS);
    await world.heal();
    assert.equal((await leader.status()).term, term, 'nobody was deposed');
    await cluster.check();
  },
};

const partialCut: HostCase = {
  name: 'partial-cut',
  long: true,
  what: 'a relay bridges two partitioned followers, and a follower that cannot reach the leader does not depose it',
  // With a longer election timeout, a busy machine is less likely to cause an election of its own.
  profile: 'wifi',
  async body(world) {
    const { cluster } = world;
    const { leader, others } = await world.court();
    const { term } = await leader.status();
    const [a, b, c, d] = others as [TestNode, TestNode, TestNode, TestNode];
    const changed = async (): Promise<boolean> => (await c.status()).term !== term;
    await inTheMiddle(world, a, () => world.cut([a], [b]));
    await connected(a, b, 'relay');
    await never('a change of leader', changed, QUIET_MS);

    // A path has at most one relay, and the shortest one that remains is a, d, c, leader.
    await inTheMiddle(world, c, () => {
      world.cut([a], [leader, c]);
      world.cut([leader], [d]);
    });
    await connected(leader, a, undefined);
    await connected(leader, d, 'relay');
    // These nodes would be a majority for `a` if they granted their votes.
    await connected(b, a, 'relay');
    await connected(c, a, 'relay');
    await until(`${a.name} has lost the leader`, async () => !(await a.status()).quorum);
    await never('a change of leader', changed, QUIET_MS);
    assert.equal(await transportBetween(leader, a), undefined, 'no relay bridged the cut');
    await world.heal();
    assert.equal((await leader.status()).term, term);
    await cluster.check();
  },
};

export const networkCases: readonly HostCase[] = [
  discovery,
  split,
  isolatedLeader,
  deafLeader,
  muteFollower,
  partialCut,
];
