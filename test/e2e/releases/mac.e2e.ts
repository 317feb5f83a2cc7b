/** Runs what a new user tries first on the stand-in for a Mac. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { createStandIn, standInProblem } from '../../mac/stand-in.ts';
import { plainEnvironment } from '../../support/environment.ts';
import { parseResults } from '../../support/report.ts';
import { spawnTied } from '../support/test-node.ts';

const skip = standInProblem();
/** Without a cache, each test process and supervisor would strip the types of hundreds of files again. */
const NODE_COMPILE_CACHE = join(import.meta.dirname, '../../../node_modules/.cache/compile');

/** Runs a command that must succeed, and returns its output. */
async function onMac(t: TestContext, ...command: string[]): Promise<string> {
  const root = mkdtempSync(join(tmpdir(), 'skein-mac-'));
  t.after(() => rmSync(root, { recursive: true, force: true }));
  const [program = '', ...args] = [...createStandIn(root), ...command];
  const child = spawnTied(program, args, { ...plainEnvironment(), NODE_COMPILE_CACHE });
  let output = '';
  for (const stream of [child.stdout!, child.stderr!])
    stream.setEncoding('utf8').on('data', (text: string) => (output += text));
  await once(child, 'close');
  assert.equal(child.exitCode, 0, output);
  return output;
}

test('the simulated Mac reproduces differences between macOS and Linux', { skip }, async (t) => {
  const script = `
    env -i /usr/local/bin/node -p process.platform
    id -u
    echo | wc -l
    seq 1000000 1000000
    cd "$TMPDIR" && pwd -P | cut -d / -f 2
    command -v nproc setsid sha256sum timeout
    split --lines 1 /dev/null 2> /dev/null || echo no long options
    touch locked; chmod 0 locked; cat locked 2> /dev/null || echo denied
    test -e /proc/$$ || echo no /proc`;
  assert.equal(
    await onMac(t, 'sh', '-c', script),
    'darwin\n501\n       1\n1e+06\nprivate\nno long options\ndenied\nno /proc\n',
  );
});

for (const [what, file] of [
  ["the README's demo and pipeline", 'test/e2e/cli/readme.e2e.ts'],
  ['the templates of `skein init`', 'test/e2e/cli/init.e2e.ts'],
  ['the examples', 'test/e2e/runs/examples.e2e.ts'],
  ['imported actions', 'test/e2e/import/imported-actions.e2e.ts'],
  ['the locks of data directories', 'test/io/data-dir/data-dir.test.ts'],
  ['cancels and timeouts', 'test/executor/process/process-tree.test.ts'],
] as const)
  test(`${what} work on the simulated Mac`, { skip }, async (t) => {
    const output = await onMac(t, 'node', 'test/e2e.ts', file);
    const { counts, skipReasons } = parseResults(output);
    assert.ok((counts.get('pass') ?? 0) > 0, output);
    for (const reason of skipReasons)
      await t.test(`selected tests from ${file} pass on the simulated Mac`, { skip: reason });
  });
