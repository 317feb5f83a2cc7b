/** Tests the simulated times of batches on unequal hosts. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { BatchCluster } from '../../../sim/batches/batch-cluster.ts';
import {
  drawCase,
  drawUnevenCase,
  type BatchHost,
  type BatchItem,
} from '../../../sim/batches/cases.ts';
import { compare } from '../../../sim/batches/comparison.ts';
import { ModelCluster } from '../../../sim/batches/model-cluster.ts';
import { pullSchedulerMs } from '../../../sim/batches/pull-scheduler.ts';
import { RATING_COST_MEAN_MAX, ratingCost } from '../../../sim/batches/rating-cost.ts';

function host(mbit = 1000, slowness = 1): BatchHost {
  return { slots: 2, slowness, upMbit: mbit, downMbit: mbit };
}

function files(length: number, megabytes: number, workMs: number): BatchItem[] {
  const bytes = megabytes * 1_000_000;
  return Array.from({ length }, () => ({ bytes, resultBytes: bytes / 2, workMs }));
}

const equal = [host(), host(), host()];
const firstBatches: [string, BatchHost[], BatchItem[], number][] = [
  ['equal hosts', equal, files(60, 2, 2000), 21],
  ['a slow link at the user', [host(50), host(), host()], files(50, 4, 800), 15],
  ['a distant node', [host(), host(), host(10)], files(48, 4, 1600), 20],
  ['large files', [host(300), host(300), host(300)], files(12, 50, 10_000), 31],
  ['a large last file', equal, [...files(50, 1, 2000), ...files(1, 10, 20_000)], 22],
];

for (const [name, hosts, items, seconds] of firstBatches)
  test(`a first batch with ${name} takes at most ${seconds} simulated seconds [full]`, (t) => {
    const { ms } = new ModelCluster(hosts).run(items);
    t.diagnostic(`${Math.round(ms)} ms`);
    assert.ok(ms <= 1000 * seconds);
  });

test('with one copy, other nodes help despite a slow link at the node of a remote client [full]', (t) => {
  const cluster = new ModelCluster([host(50), host(), host()]);
  const { ms } = cluster.run(files(50, 4, 800), { oneCopy: true, isReaderLocal: false });
  t.diagnostic(`${Math.round(ms)} ms`);
  assert.ok(ms <= 15_000);
});

test('large files are fetched while earlier items run [full]', () => {
  const { ms } = new ModelCluster([host(300), host(300), host(300)]).run(files(36, 50, 10_000));
  assert.ok(ms <= 70_000, `${ms} ms`);
});

test('whole nodes keep a second batch away from a slow node [full]', () => {
  const hosts = [host(), host(), host(1000, 10)];
  const items = files(28, 0.01, 3000);
  const cluster = new BatchCluster('1', hosts);
  assert.equal(Math.round(pullSchedulerMs({ hosts, items }) / 1000), 30);
  assert.equal(Math.round(cluster.run(items).ms / 1000), 30);
  assert.equal(Math.round(cluster.run(items).ms / 1000), 21);
});

test('adding a node to a warm cluster costs at most 10 % in 95 of 100 cases [full]', () => {
  const seeds = Array.from({ length: 100 }, (_, at) => String(at + 1));
  const missed = seeds.filter((seed) => {
    const { warm, smaller } = compare(drawCase(seed), (hosts) => new ModelCluster(hosts));
    return warm.ms > 1.1 * smaller.ms;
  });
  assert.ok(missed.length <= 5, `seeds ${missed.join(', ')}`);
});

const single = { ...host(), slots: 1 };

function values(...seconds: number[]): BatchItem[] {
  return seconds.map((each) => ({ bytes: 0, resultBytes: 100, workMs: 1000 * each }));
}

test('one long item does not idle its node in the next batch [full]', () => {
  const batches = [values(30, 1, 1, 1, 1, 1), values(3, 3, 3, 3, 3, 3)];
  assert.equal(ratingCost({ hosts: [single, single], batches }), 1);
});

test('a slow node that runs one value in each batch is passed over in the third [full]', () => {
  const batches = Array.from({ length: 3 }, () => values(3, 3, 3, 3, 3, 3));
  assert.ok(ratingCost({ hosts: [single, { ...single, slowness: 10 }], batches }) < 0.7);
});

for (const hasFiles of [false, true])
  test(`ratings cost uneven items ${hasFiles ? 'with' : 'without'} files at most 2 % on average [full]`, (t) => {
    const costs = Array.from({ length: 100 }, (_, at) =>
      ratingCost(drawUnevenCase(String(at + 1), hasFiles)),
    );
    const mean = costs.reduce((sum, cost) => sum + cost) / costs.length;
    t.diagnostic(`mean ${mean.toFixed(3)}, worst ${Math.max(...costs).toFixed(2)}`);
    assert.ok(mean <= RATING_COST_MEAN_MAX);
  });
