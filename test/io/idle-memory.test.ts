import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { hasTunableGc } from '../../src/io/gc-tuning.ts';

test(
  'V8 favours size while the process is idle, but neither under load nor at exit',
  { skip: !hasTunableGc && 'the garbage collector is tuned only on Node.js 24' },
  () => {
    // The tag of cached code is a hash of V8's flags.
    const script = `
      import { setImmediate, setTimeout } from 'node:timers/promises';
      import { cachedDataVersionTag as flags } from 'node:v8';
      import { releaseMemoryWhenIdle } from '${new URL('../../src/io/idle-memory.ts', import.meta.url).href}';
      const usual = flags();
      releaseMemoryWhenIdle(20);
      process.on('exit', () => console.log(flags() === usual));
      while (flags() === usual) await setTimeout(100);
      while (flags() !== usual) await setImmediate();
      while (flags() === usual) await setTimeout(100);`;
    const { stdout, stderr, status } = spawnSync(
      process.execPath,
      ['--input-type=module', '--eval', script],
      { encoding: 'utf8', timeout: 60_000 },
    );
    assert.deepEqual([stdout, stderr, status], ['true\n', '', 0]);
  },
);
