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

for (const [title, free, expected] of [
  ['requeues a command that exits with 0 after it has filled the disk', 0, 'NODE_EXHAUSTED'],
  ['accepts a command that only prints the text of that error', 500, ''],
] as const)
  test(title, async (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'skein-verdict-'));
    t.after(() => rmSync(directory, { recursive: true }));
    const output = join(directory, 'output');
    writeFileSync(output, '');
    const diskPressure = new DiskPressure(directory, () => ({ free, total: 1000 }));
    const command = {
      exit: { code: 0, signal: null },
      head: { effectful: false },
      files: { output, verify: () => undefined, hasAfterExit: true, afterSuccess: () => [] },
      printed: () => NO_SPACE,
      madeAt: 0,
      tools: { root: { diskPressure, lostSince: () => false } },
    };
    assert.equal((await verdictOn(command as unknown as EndedCommand)).code, expected);
  });
