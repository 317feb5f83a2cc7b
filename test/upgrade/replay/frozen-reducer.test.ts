import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import test from 'node:test';
import { nodeId } from '../../../src/core/lib/ids.ts';
import { salvageLog } from '../../../src/runtime/member/salvage.ts';
import { acceptedRuns, DiskNode } from '../../runtime/storage/accepted-runs.ts';
import { imageOf, recordedCluster } from '../recorded-disks.ts';
import { foundedAt } from './old-logs.ts';

const require = createRequire(import.meta.url);
const file = require.resolve('../../../src/upgrade/frozen/reducer-0.7.0.cjs');

test('the frozen reducer is what scripts/freeze-reducer.mjs has generated', () => {
  assert.equal(
    createHash('sha256').update(readFileSync(file)).digest('hex'),
    '01e109ecf0fa8ac985ad7529fbbf3a75b12a4ba217a169db62827f86f8878374',
  );
});

test('only old data loads the frozen reducer', () => {
  // Other test files share this process.
  delete require.cache[file];
  const released = ['three', 'without a snapshot'] as const;
  for (const story of released) {
    const node = new DiskNode(imageOf(recordedCluster(story, 10).disks[0]!), {}, 'node-1').start();
    node.host.takeOver(false);
    node.fake.pass(1000);
    assert.equal(node.runs, 8);
  }
  for (const image of [acceptedRuns(3), acceptedRuns(3, 2)]) {
    const { disk, runs } = new DiskNode(image).start();
    assert.deepEqual([runs, salvageLog(disk, '', nodeId('self')).state.runs.size], [3, 3]);
  }
  assert.equal(file in require.cache, false);
  new DiskNode(foundedAt(9)).start();
  assert.equal(file in require.cache, true);
});
