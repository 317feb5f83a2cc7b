/** What a process sees of inputs that stay on a share. */
import assert from 'node:assert/strict';
import { readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import type { Cid } from '../../../src/core/lib/ids.ts';
import { executorFileStore } from '../../../src/executor/node/executor-file-store.ts';
import { canSandbox } from '../../../src/executor/capabilities/bubblewrap.ts';
import { evaluateEnv } from '../../../src/pipeline/expressions/expressions.ts';
import { testBlobs } from '../../support/node-blobs.ts';
import { bench, bundled, command, temporaryFolder } from '../harness.ts';

const skip = !(await canSandbox(process.env['PATH'] ?? '')) && 'needs bubblewrap';

const NOTE =
  'skein: the files in $SOME are symlinks to a share, which some tools skip. Use `find -L`, `tar -h`, `rsync -L` or `grep -R`\n';

function lab(t: TestContext) {
  const root = realpathSync(temporaryFolder(t));
  for (const name of ['a', 'b']) writeFileSync(join(root, name), `${name}!\n`);
  const file = {
    path: 'd/a',
    cid: 'stamp' as Cid,
    size: 3,
    executable: false,
    realPath: `${root}/a`,
  };
  const given = {
    shares: { roots: [root], version: '1' },
    item: { index: 0, value: null, file },
    inputs: [
      { variable: 'ALL', single: false, files: [], realPath: root },
      { variable: 'SOME', single: false, files: [file] },
    ],
  };
  const files = executorFileStore(testBlobs(temporaryFolder(t)).store);
  return { root, given, run: bench(t, { evaluate: evaluateEnv, files }).run };
}

test('commands and functions get real paths, and links to selected files [full]', async (t) => {
  const { root, given, run } = lab(t);
  const script = 'echo "$ALL $P $SKEIN_ITEM_PATH"; cat "$SOME"/*/*';
  const { tail } = await run(command(script, { ...given, env: { P: '${{ item.path }}' } }));
  assert.equal(tail, `${NOTE}${root} ${root}/a ${root}/a\na!\n`);
  const source = 'export const f = ({ inputs, item }) => ({ all: inputs.ALL, item })';
  const called = await run(bundled(source, 'f', given));
  assert.equal(called.tail, NOTE);
  assert.deepEqual(called.values, {
    all: root,
    item: `${root}/a`,
  });
  assert.equal(readFileSync(join(root, 'a'), 'utf8'), 'a!\n');
});

test('an output cannot link to a share, but other links to it do no harm [full]', async (t) => {
  const { given, run } = lab(t);
  const script = 'mkdir out; cp -P "$SOME"/d/a out; ln -s "$ALL" all; echo > out/x.txt';
  const errorOf = async (pattern: string): Promise<string> => {
    const spec = { files: { inputs: [], outputs: [{ name: 'o', pattern }] } };
    return (await run(command(script, { ...given, spec }))).error?.message ?? '';
  };
  for (const pattern of ['out', 'out/*', 'out/a', 'all', 'all/b', 'all/*'])
    assert.match(await errorOf(pattern), /links to a share/, pattern);
  assert.equal(await errorOf('**/*.txt'), '');
});

test('a sandbox sees a share read-only, even below /tmp [full]', { skip }, async (t) => {
  const { given, run } = lab(t);
  const script = 'cat "$ALL/b" "$SOME/d/a"; touch "$ALL/c" 2> /dev/null || echo refused';
  const { tail } = await run(command(script, { ...given, spec: { sandbox: true } }));
  assert.equal(tail, `${NOTE}b!\na!\nrefused\n`);
});
