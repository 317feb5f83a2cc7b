/** What a warm process must not pass on: its state, the files beside its code, and its GPUs. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';
import { anyRequires } from '../../../../src/core/cell/spec/matching.ts';
import type { Execution } from '../../../../src/ports/executor.ts';
import type { GpuDevice } from '../../../../src/records/gpus.ts';
import {
  bench,
  bundled,
  command,
  lives,
  registered,
  type ExecutionOptions,
} from '../../harness.ts';
import { blobStore, inputOf } from '../../workdir/fixtures.ts';
import { lacksPython, outputsOf, python } from './support.ts';

const skip = lacksPython;

/** Both functions report the files that they find, and then run the code in their item. */
const PYTHON = `
import os, sys
from pathlib import Path
sys.dont_write_bytecode = False
here = os.path.dirname(__file__)
write, remove = lambda path, text: Path(path).write_text(text), os.remove
write(here + "/table", "1")
def f(ctx):
    import lazy
    paths = map(Path, [here + "/table", here + "/new", "scratch"])
    found = [path.read_text() if path.exists() else None for path in paths]
    exec(ctx.item)
    return {"pid": os.getpid(), "found": found}
`;
const FILES = { 'steps.py': PYTHON, 'lazy.py': '', 'writer.py': 'open("scratch", "w").close()' };
const JAVASCRIPT = `
import { existsSync, readFileSync, rmSync as remove, writeFileSync as write } from 'node:fs';
const here = import.meta.dirname;
write(here + '/table', '1');
export function f({ item }) {
  const paths = [here + '/table', here + '/new', 'scratch'];
  const found = paths.map((path) => (existsSync(path) ? readFileSync(path, 'utf8') : null));
  eval(item);
  return { pid: process.pid, found };
}`;

const languages = {
  Python: (options: ExecutionOptions) => python(FILES, 'f', options),
  JavaScript: (options: ExecutionOptions) => bundled(JAVASCRIPT, 'f', options),
};

const MODEL = `
import os, subprocess
child = subprocess.Popen(["sleep", "600"], start_new_session=True)
def f(ctx): return [os.getpid(), child.pid]
`;

function gpus(...ids: string[]): GpuDevice[] {
  return ids.map((id) => ({ name: 'T4', memory: 0, vendor: 'nvidia', id, uuid: '', path: '' }));
}

test('reused function processes are isolated from each other [full]', async (t) => {
  let holders: number[] = [];
  const blobs = blobStore(t);
  const { run, executor } = bench(t, {
    files: blobs,
    maxPooled: 1,
    registered: { check: () => assert.deepEqual(holders.filter(lives), []) },
  });

  for (const [language, create] of Object.entries(languages)) {
    const options = { skip: language === 'Python' && skip };
    const call = (value: string, more?: ExecutionOptions): Execution =>
      create({ item: { index: 0, value, file: null }, ...more });

    await t.test(
      `a ${language} process is reused only for the same submitter and pipeline`,
      options,
      async () => {
        const pidOf = async (submitter: string, runName: string) =>
          outputsOf(await run(call('', { submitter, runName })))['pid'];
        const first = await pidOf('ann', 'train');
        assert.equal(await pidOf('ann', 'train'), first);
        assert.equal(
          new Set([first, await pidOf('bob', 'train'), await pidOf('bob', 'test')]).size,
          3,
        );
      },
    );

    await t.test(
      `file changes made by a ${language} call are not visible to the next call`,
      options,
      async () => {
        const pids = [];
        for (const code of [
          'write("scratch", ""); remove("scratch")',
          'write(here + "/new", "")',
          'write(here + "/table", "2")',
          'remove(here + "/table")',
          language === 'Python' ? 'import writer' : 'write("scratch", "")',
          '',
        ]) {
          const { pid, found } = outputsOf(await run(call(code)));
          assert.deepEqual(found, ['1', null, null], `before ${code}`);
          pids.push(pid);
        }
        assert.equal(pids[0], pids[1], 'imports and temporary files keep the process warm');
      },
    );

    await t.test(
      `collects an output that overwrites a file in the ${language} code directory`,
      options,
      async () => {
        for (const code of language === 'Python' ? [FILES, {}] : [{}]) {
          const inputs = [await inputOf(blobs, { ...code, model: 'old', table: 'old' })];
          const output = async (pattern: string, item: string) => {
            const files = { inputs: [], outputs: [{ name: 'out', pattern }] };
            const outcome = await run(call(item, { inputs, spec: { files } }));
            return (
              outcome.error?.code ?? readFileSync(blobs.pathOf(outcome.files!['out']!.cid), 'utf8')
            );
          };
          assert.equal(await output('model', 'write(here + "/model", "new")'), 'new');
          assert.equal(await output('model', ''), 'old');
          assert.equal(await output('table', ''), '1');
          assert.equal(await output('table', 'remove("table")'), 'MODULE_OUTPUT');
          assert.equal(
            await output('model', 'write(here + "/model", "a"); write("model", "b")'),
            'b',
          );
          if (code === FILES)
            assert.equal(await output('model', 'remove(here + "/model")'), 'MODULE_OUTPUT');
        }
      },
    );
  }

  await t.test(
    'an idle process from another pipeline does not let a pipeline exceed the process limit',
    { skip },
    async () => {
      const pidOf = async (runName: string) =>
        outputsOf(await run(python('import os\nf = lambda ctx: os.getpid()', 'f', { runName })))[
          'value'
        ];
      await pidOf('finished');
      assert.equal(new Set(await Promise.all(['live', 'live', 'live'].map(pidOf))).size, 1);
    },
  );

  await t.test(
    "a Python executor's process keeps its GPU until the GPU is reassigned",
    { skip },
    async () => {
      const call = (id: string, devices = gpus('0')) =>
        python(MODEL, 'f', { gpus: devices, spec: { env: { SKEIN_EXECUTOR_ID: id } } });
      const load = async () => outputsOf(await run(call('a')))['value'] as number[];

      holders = await load();
      outputsOf(await run(command('true', { gpus: gpus('1') })));
      outputsOf(await run(command('true')));
      assert.deepEqual(await load(), holders);

      for (const other of [
        registered('check', { gpus: gpus('0') }),
        registered('check', { spec: { requires: { ...anyRequires, labels: ['gpu'] } } }),
        command('true', { gpus: gpus('0', '1') }),
        call('b'),
        call('a', gpus('0', '1')),
      ]) {
        holders = await load();
        assert.ok(holders.every(lives));
        outputsOf(await run(other));
        assert.deepEqual(holders.filter(lives), []);
      }

      holders = await load();
      const cancelled = command('true', { gpus: gpus('0') });
      const outcome = run(cancelled);
      executor.cancel(cancelled.fence, 'grace', 'MODULE_CANCELLED');
      assert.equal((await outcome).error?.code, 'MODULE_CANCELLED');
      outputsOf(await run(registered('check', { gpus: gpus('0') })));
    },
  );
});
