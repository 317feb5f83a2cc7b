/** Working directories are reused only when that is safe, and the pool stays within its limits. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { placedFile } from '../../../src/executor/node/files.ts';
import { hasReliableStamps } from '../../../src/executor/workdir/file-stamps.ts';
import {
  SourcePool,
  sourcePoolLimits,
  type SourcePoolLimits,
} from '../../../src/executor/workdir/source-pool.ts';
import { bench, command, temporaryFolder, until } from '../harness.ts';
import { blobStore, inputOf } from './fixtures.ts';

const skip = !hasReliableStamps(tmpdir()) && 'the temporary directory does not support reuse';

async function pooling(t: TestContext, limits: Partial<SourcePoolLimits> = {}) {
  const [folder, store] = [temporaryFolder(t), blobStore(t)];
  const pool = new SourcePool(folder, (id) => `test-${process.pid}-${id}`, {
    ...sourcePoolLimits,
    filesMin: 1,
    diskMargin: 0,
    ...limits,
  });
  const source = await inputOf(store, { 'a/file': 'x'.repeat(100_000) });
  const files = source.files.map((file) => placedFile(file, () => store));
  let ids = 0;
  const place = async (): Promise<{ work: string; mark: string; give: () => void }> => {
    const [id, startedAt] = [++ids, Date.now()];
    const work = fs.mkdtempSync(join(folder, 'work-'));
    const tree = await pool.place(work, files, t.signal);
    return { work, mark: `test-${process.pid}-${id}`, give: () => pool.give(tree!, id, startedAt) };
  };
  const pooled = (): string[] => fs.readdirSync(folder).filter((name) => name.endsWith('-source'));
  return { folder, place, pooled };
}

const holders = {
  'is inside it': 'cd "$WORK/a"',
  'has a file open': 'exec 7>>"$WORK/a/file"',
  'was left by the module': 'export SKEIN_EXECUTION=$MARK',
};
for (const [what, script] of Object.entries(holders))
  test(`a source directory is not reused while a process ${what}`, { skip }, async (t) => {
    const { place, pooled } = await pooling(t);
    const { work, mark, give } = await place();
    const env = { ...process.env, WORK: work, MARK: mark };
    const holder = spawn('sh', ['-c', `${script}; exec sh -c 'echo ready; read line'`], { env });
    t.after(() => holder.kill());
    await once(holder.stdout, 'data');
    give();
    assert.ok(await until(() => pooled().length === 0));
  });

const bounds: readonly (readonly [Partial<SourcePoolLimits>, kept: number])[] = [
  [{ countMax: 2 }, 2],
  [{ bytesMax: 150_000 }, 1],
  [{ filesMax: 4 }, 1],
  [{ idleMsMax: 50, checkMs: 10 }, 0],
  [{ ageMsMax: 50, checkMs: 10 }, 0],
  [{ diskMargin: Infinity }, 0],
];
for (const [limits, kept] of bounds)
  test(
    `the source directory pool respects its ${Object.keys(limits)[0]} limit`,
    { skip },
    async (t) => {
      const { place, pooled } = await pooling(t, limits);
      for (const { give } of [await place(), await place(), await place()]) give();
      assert.ok(await until(() => pooled().length <= kept));
    },
  );

test(
  'files created by a module are deleted once its pooled source directory is idle',
  { skip },
  async (t) => {
    const { folder, place, pooled } = await pooling(t, { checkMs: 10 });
    const { work, give } = await place();
    fs.writeFileSync(join(work, 'a/built'), '');
    give();
    const isClean = (name: string): boolean => !fs.existsSync(join(folder, name, 'a/built'));
    assert.ok(await until(() => pooled().every(isClean) && fs.readdirSync(folder).length <= 1));
  },
);

test(
  'a pooled directory is reused for different source files unless its last module was killed [full]',
  { skip },
  async (t) => {
    const store = blobStore(t);
    const { run } = bench(t, { files: store });
    // The list is long enough to be sent ahead of the executions, and only once.
    const texts = Object.fromEntries(Array.from({ length: 501 }, (_, i) => [`d/${i}`, 'old\n']));
    const first = await inputOf(store, { ...texts, 'e/kept': '' });
    const second = await inputOf(store, { ...texts, 'e/kept': '', 'd/1': 'new\n' });
    const files = { inputs: [], outputs: [{ name: 'o', pattern: 'd/3' }] };
    /** Returns the change time of a file that no module changes, which a copy would not have. */
    const use = async (source: typeof first, seen: string, last = ''): Promise<string> => {
      const script = `stat -c %z e/kept; echo $(ls) $(cat d/1 d/2 d/3)
      echo bad > d/2; touch -r d/0 d/2; echo bad > out; ${last}`;
      const { tail } = await run(command(script, { inputs: [source], spec: { files } }));
      const [changedAt = '', content] = tail.split('\n');
      assert.equal(content, seen);
      return changedAt;
    };
    // On a busy machine, the scan for processes may be inconclusive, which prevents reuse.
    let [placedAt, isReused] = ['', false];
    for (let attempt = 0; attempt < 10 && !isReused; attempt++) {
      placedAt = await use(first, 'd e old old old');
      await use(first, 'd e old old old');
      isReused = (await use(second, 'd e new old old', 'kill -9 $$')) === placedAt;
    }
    assert.ok(isReused);
    assert.notEqual(await use(first, 'd e old old old'), placedAt);
  },
);
