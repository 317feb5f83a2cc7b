/** Tests simulated nodes that are on battery, or that cannot be woken. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { urlOf } from '../../../../sim/checkers/automation/notifications.ts';
import { modulesOf } from '../../../../sim/workload/modules.ts';
import { send } from '../../../../sim/scenarios/apart.ts';
import { Scene } from '../../../../sim/scenarios/scene.ts';
import type { SimNode } from '../../../../sim/sim-node.ts';
import { addReceiver } from '../../../../sim/workload/notifying.ts';
import { Sleeping } from '../../../../sim/workload/sleeping.ts';
import type { PowerSource } from '../../../../src/ports/elastic.ts';

/** A server, and a laptop with `--not-on-battery` and `--wake-on-lan` that has not started yet. */
class Office extends Scene {
  readonly laptop: SimNode;
  power: PowerSource = 'mains';

  constructor() {
    super({ seed: '1', mutants: new Set() }, { nodes: 2, absent: 1, takeover: 'two' });
    this.form();
    this.laptop = this.cluster.nodes[1]!;
    this.laptop.capabilities = { labels: { laptop: '' }, partTime: true };
    const sleeping = new Sleeping(this.cluster);
    sleeping.losesPackets = true;
    sleeping.equip(this.laptop, { readPowerSource: (done) => done(this.power) });
  }

  submitForLaptop(): string {
    const requires = { cpu: 1, memory: 0, labels: ['laptop'], tools: {}, os: [], arch: [] };
    return this.submit(modulesOf(1, { kind: 'ok', durationMs: 50 }, { requires }));
  }
}

test('a node on battery power is assigned no modules, even before its first keepalive [full]', () => {
  const office = new Office();
  const { laptop } = office;
  const conditions = (): string[] =>
    laptop.runtime!.context.troubles.list().map(({ code }) => code);
  const staysUnassigned = (key: string): void => {
    const isAssigned = (): boolean => office.runOf(key)?.modules[0]!.phase !== 'ready';
    assert.ok(!office.comes(isAssigned, 8000, 0.5));
    assert.ok(conditions().includes('on-battery'));
    office.power = 'mains';
    office.demandSuccess(key, 15_000);
    assert.ok(!conditions().includes('on-battery'));
  };
  office.power = 'battery';
  const first = office.submitForLaptop();
  office.run(100);
  office.boot(laptop);
  staysUnassigned(first);

  office.power = 'battery';
  office.run(12_000);
  const second = office.submitForLaptop();
  office.run(100);
  staysUnassigned(second);
});

for (const obstacle of ['drained', 'on battery'])
  test(`a module cannot be scheduled if its only eligible node is offline and ${obstacle} [full]`, () => {
    const office = new Office();
    const { laptop, leader } = office;
    if (obstacle === 'on battery') office.power = 'battery';
    office.boot(laptop);
    office.run(10_000);
    send(office, leader, addReceiver(leader, 'ops', ['unplaceable']));
    if (obstacle === 'drained') send(office, leader, { type: 'drain', node: laptop.id, on: true });
    office.crash(laptop, 'power');
    office.run(20_000);
    office.submitForLaptop();
    office.run(150_000);
    assert.equal(office.cluster.receivers.accepted(urlOf('ops')).length, 1);
  });
