/** When the calls of a SkeinExecutor share a working directory, and that they cannot tell. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import test from 'node:test';
import { bench, until } from '../../harness.ts';
import { blobStore } from '../../workdir/fixtures.ts';
import { lacksPython, outputsOf, python } from './support.ts';

const skip = lacksPython || (process.platform !== 'linux' && 'needs Linux');

/** A directory that is still open cannot pass its inode number to a new one. */
const CODE = `
import os, subprocess
from pathlib import Path
opened = []
def f(ctx):
    here = os.stat(".")
    isReused = any(os.path.samestat(here, os.fstat(each)) for each in opened)
    opened.append(os.open(".", os.O_RDONLY))
    found = {"isReused": isReused, "state": [os.listdir(), here.st_mode], "path": os.getcwd()}
    exec(ctx.item, globals())
    return found
`;

test('a working directory is reused only if it is untouched [full]', { skip }, async (t) => {
  const blobs = blobStore(t);
  const { run } = bench(t, { files: blobs, maxPooled: 1 });
  const outcomeOf = (value: string, env: Record<string, string> = { SKEIN_EXECUTOR_ID: 'a' }) => {
    const files = { inputs: [], outputs: [{ name: 'out', pattern: 'out', optional: true }] };
    return run(python(CODE, 'f', { item: { index: 0, value, file: null }, spec: { env, files } }));
  };
  const call = async (...given: Parameters<typeof outcomeOf>) =>
    outputsOf(await outcomeOf(...given));
  const { state: fresh } = await call('');
  await call('');

  await t.test('it gets a new path, and is deleted once no call follows', async () => {
    const [first, second] = [await call(''), await call('')];
    assert.deepEqual([second['isReused'], second['state']], [true, fresh]);
    assert.equal(existsSync(first['path'] as string), false);
    assert.ok(await until(() => !existsSync(second['path'] as string)));
  });

  await t.test('an output is still collected', async () => {
    await call('');
    const { files } = await outcomeOf('Path("out").write_text("kept")');
    assert.equal(readFileSync(blobs.pathOf(files!['out']!.cid), 'utf8'), 'kept');
  });

  for (const code of [
    'Path("litter").touch()',
    'Path("../litter").touch()',
    'os.chmod(".", 0o500)',
    'subprocess.run("sleep 600 &", shell=True)',
    'child = subprocess.Popen(["sleep", "600"])',
  ])
    await t.test(`the next call gets a new one after ${code}`, async () => {
      await call(code);
      const { isReused, state } = await call('');
      assert.deepEqual([isReused, state], [false, fresh]);
    });

  await t.test("a pipeline's function always gets a new one", async () => {
    for (let at = 0; at < 4; at++) assert.equal((await call('', {}))['isReused'], false);
  });
});
