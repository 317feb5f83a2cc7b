/**
 * V8 reports unknown flags on stderr, so this test catches a new Node.js version that drops the
 * flag.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import test from 'node:test';
import { hasTunableGc } from '../../src/io/gc-tuning.ts';

test('tuning the garbage collector succeeds without printing a warning', () => {
  const { stderr, status } = spawnSync(
    process.execPath,
    [
      '--input-type=module',
      '--eval',
      `import { tuneGcForBuffers, tuneGcForMemory } from '${new URL('../../src/io/gc-tuning.ts', import.meta.url).href}'; tuneGcForMemory(); tuneGcForBuffers();`,
    ],
    { encoding: 'utf8' },
  );
  assert.deepEqual([stderr, status], ['', 0]);
});

test(
  'short-lived buffers are freed before they fill the default young generation',
  { skip: !hasTunableGc && 'the garbage collector is tuned only on Node.js 24' },
  () => {
    const script = `
      import { tuneGcForBuffers } from '${new URL('../../src/io/gc-tuning.ts', import.meta.url).href}';
      tuneGcForBuffers();
      // Finish the full collection that the ballast starts, which would need the event loop.
      gc();
      gc();
      const ballast = process.memoryUsage().arrayBuffers;
      let most = 0;
      for (let i = 0; i < 100; i++) {
        Buffer.allocUnsafeSlow(2 ** 20);
        most = Math.max(most, process.memoryUsage().arrayBuffers - ballast);
      }
      console.log(most / 2 ** 20);`;
    // Without the first flag, a busy machine could delay the thread that frees the buffers.
    const flags = [
      '--no-concurrent-array-buffer-sweeping',
      '--expose-gc',
      '--input-type=module',
      '--eval',
    ];
    const { stdout, stderr } = spawnSync(process.execPath, [...flags, script], {
      encoding: 'utf8',
    });
    assert.equal(stderr, '');
    assert.ok(Number.parseFloat(stdout) < 48, `${stdout.trim()} MiB of buffers`);
  },
);

test(
  'tuning for memory shrinks the young generation, and lets it grow only a little',
  { skip: !hasTunableGc && 'the garbage collector is tuned only on Node.js 24' },
  () => {
    const script = `
      import { getHeapSpaceStatistics } from 'node:v8';
      import { tuneGcForMemory } from '${new URL('../../src/io/gc-tuning.ts', import.meta.url).href}';
      const kept = [];
      async function youngMibAfterWork() {
        for (let turn = 0; turn < 200; turn++) {
          kept.push(Array.from({ length: 20 }, () => new Array(1000).fill(0)));
          await new Promise(setImmediate);
        }
        return getHeapSpaceStatistics().find((space) => space.space_name === 'new_space').space_size / 2 ** 20;
      }
      const before = await youngMibAfterWork();
      tuneGcForMemory();
      console.log(JSON.stringify([before, await youngMibAfterWork()]));`;
    const { stdout, stderr } = spawnSync(
      process.execPath,
      ['--input-type=module', '--eval', script],
      { encoding: 'utf8' },
    );
    assert.equal(stderr, '');
    const [before, after] = JSON.parse(stdout) as [number, number];
    assert.ok(before > 16, `${before} MiB without tuning`);
    assert.ok(after <= 16, `${after} MiB with tuning`);
  },
);

test(
  'a large heap is collected before it has doubled',
  { skip: !hasTunableGc && 'the garbage collector is tuned only on Node.js 24' },
  () => {
    const script = `
      import { tuneGcForLargeHeap } from '${new URL('../../src/io/gc-tuning.ts', import.meta.url).href}';
      tuneGcForLargeHeap();
      const kept = [];
      let most = 0;
      // Each of the 160 parts has 1 MiB, and lives long enough to reach the old generation.
      for (let turn = 0; turn < 1000; turn++) {
        kept[turn % 160] = Array.from({ length: 128 }, () => new Array(1024).fill(0));
        await new Promise(setImmediate);
        // The first collection shows that the heap is large, and the second sets its next limit.
        if (turn === 180 || turn === 200) gc();
        most = Math.max(most, process.memoryUsage().heapUsed);
      }
      console.log(most / 2 ** 20);`;
    // On a busy machine, marking in the background falls behind by any amount.
    const marking = ['--no-incremental-marking', '--single-threaded-gc'];
    const flags = ['--max-semi-space-size=8', '--expose-gc', '--input-type=module', '--eval'];
    const { stdout, stderr } = spawnSync(process.execPath, [...marking, ...flags, script], {
      encoding: 'utf8',
    });
    assert.equal(stderr, '');
    assert.ok(Number.parseFloat(stdout) < 320, `${stdout.trim()} MiB of heap`);
  },
);
