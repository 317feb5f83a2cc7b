import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import {
  verdictOn,
  type EndedCommand,
} from '../../../../src/executor/drivers/command/command-verdict.ts';
import { DiskPressure } from '../../../../src/executor/workdir/disk-pressure.ts';

const NO_SPACE = 'Error writing trailer of a.mp4: No space left on device';

/** The free space of a disk of 1,000 bytes at each sample. */
const [FULL, BUSY, STEADY] = [
  [500, 10, 500],
  [500, 100, 300],
  [120, 100, 110],
];

const cases = [
  ['requeues a success that has filled the disk', { samples: FULL }, 'NODE_EXHAUSTED'],
  ['accepts such a command if it has no files', { samples: FULL, outputs: [] }, 'accepted'],
  ['accepts a command that only prints the text of that error', { samples: STEADY }, 'accepted'],
  ['only warns if no sample shows a full disk', { samples: BUSY }, 'warned'],
  ['does not repeat a failure without such a sample', { samples: BUSY, code: 1 }, 'MODULE_EXIT'],
  [
    'requeues an item of a stream whose disk has filled between two samples',
    { samples: BUSY, streams: true },
    'NODE_EXHAUSTED',
  ],
  [
    'does not blame the busy disk of a stream for another error',
    { samples: BUSY, streams: true, code: 1, printed: 'Invalid data' },
    'MODULE_EXIT',
  ],
  [
    'does not blame the steady disk of a stream when a share is full',
    { samples: STEADY, streams: true, code: 1 },
    'MODULE_EXIT',
  ],
] as const;

for (const [title, given, expected] of cases)
  test(title, async (t) => {
    const usual = { code: 0, streams: false, outputs: ['a.mp4'], printed: NO_SPACE };
    const { samples, code, streams, outputs, printed } = { ...usual, ...given };
    const directory = mkdtempSync(join(tmpdir(), 'skein-verdict-'));
    t.after(() => rmSync(directory, { recursive: true }));
    const output = join(directory, 'output');
    writeFileSync(output, '');
    let free = 0;
    const diskPressure = new DiskPressure(directory, {
      space: () => ({ free, total: 1000 }),
      testWrite: () => undefined,
    });
    for (free of samples) diskPressure.sample();
    const collect = {
      afterSuccess: () => [],
      afterFailure: () => [],
      afterExhaustion: () => undefined,
    };
    const command = {
      exit: { code, signal: null },
      memory: { oomKilled: false },
      head: { effectful: false, streams, outputs },
      files: { output, work: directory, verify: () => undefined, hasAfterExit: true, ...collect },
      printed: () => printed,
      madeAt: 0,
      tools: { root: { diskPressure, lostSince: () => false } },
    };
    const verdict = await verdictOn(command as unknown as EndedCommand);
    assert.equal(verdict.code || (verdict.remark === undefined ? 'accepted' : 'warned'), expected);
  });
