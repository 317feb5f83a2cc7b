/** Collects what real commands and steps write to their summary files. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test, { type TestContext } from 'node:test';
import type { Cid } from '../../../../src/core/lib/ids.ts';
import type { BlobFileStore } from '../../../../src/executor/node/files.ts';
import { SUMMARY_BYTES_MAX } from '../../../../src/executor/shared/limits.ts';
import { canSandbox } from '../../../../src/executor/capabilities/bubblewrap.ts';
import type { Execution } from '../../../../src/ports/executor.ts';
import { bench, command, steps } from '../../harness.ts';

const INTO = '> "$GITHUB_STEP_SUMMARY"';

function runner(t: TestContext) {
  const texts: string[] = [];
  const add = (bytes: Uint8Array) => ({
    cid: String(texts.push(Buffer.from(bytes).toString()) - 1) as Cid,
    size: bytes.length,
  });
  const files: BlobFileStore = {
    pathOf: String,
    takeBytes: (bytes) => Promise.resolve(add(bytes)),
    takeFiles: (paths) => Promise.resolve(paths.map((path) => add(readFileSync(path)))),
  };
  const { run } = bench(t, { files });
  return async (execution: Execution) => {
    const outcome = await run(execution);
    return { ...outcome, summary: texts[Number(outcome.log?.summary?.cid)] };
  };
}

test('joins the summaries of steps, also after a failure, and masks secrets', async (t) => {
  const run = runner(t);
  const value = 'correct-horse-battery';
  const { ok, summary } = await run(
    steps([`printf one ${INTO}`, 'true', 'echo "two $S" > "$SKEIN_SUMMARY"; exit 1'], {
      secrets: [{ name: 'S', value }],
      env: { S: value },
    }),
  );
  assert.deepEqual({ ok, summary }, { ok: false, summary: 'one\n\ntwo ***\n' });
  assert.equal((await run(command(`echo own ${INTO}`))).summary, 'own\n');
  assert.equal((await run(command('true'))).log, undefined);
});

test('drops a summary that is too large or not a file, with a warning [full]', async (t) => {
  const run = runner(t);
  const fill = (bytes: number): string => `printf '%${bytes - 1}s\\n' x ${INTO}`;
  assert.equal((await run(command(fill(SUMMARY_BYTES_MAX)))).summary?.length, SUMMARY_BYTES_MAX);
  for (const [script, why] of [
    [fill(SUMMARY_BYTES_MAX + 1), 'holds 1048577 bytes; the limit is 1048576'],
    [fill(SUMMARY_BYTES_MAX), 'takes 1048578 bytes; the limit is 1048576'],
    ['echo x > f; ln -sf "$PWD/f" "$SKEIN_SUMMARY"', 'cannot be read'],
  ] as const) {
    const { ok, summary, remark, tail } = await run(
      steps([`echo a ${INTO}`, script, `echo b ${INTO}`]),
    );
    assert.ok(ok);
    assert.match(summary!, /^a\n\n> .*\n\nb\n$/);
    for (const text of [summary, remark, tail])
      assert.match(text!, new RegExp(`summary of step 2 was dropped.*${why}`));
  }
});

test("keeps a pipeline's own GITHUB_STEP_SUMMARY [full]", async (t) => {
  const env = { GITHUB_STEP_SUMMARY: 'own.md' };
  const { summary, tail } = await runner(t)(steps([`echo a ${INTO}`, 'cat own.md'], { env }));
  assert.deepEqual({ summary, tail }, { summary: undefined, tail: 'a\n' });
});

test('collects summaries from a sandbox [full]', async (t) => {
  if (!(await canSandbox(process.env['PATH'] ?? ''))) return t.skip('needs bubblewrap');
  const [run, spec] = [runner(t), { sandbox: true }];
  assert.equal((await run(command(`echo a ${INTO}`, { spec }))).summary, 'a\n');
  assert.equal((await run(steps([`echo b ${INTO}`], { spec }))).summary, 'b\n');
});
