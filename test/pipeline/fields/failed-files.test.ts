/** Goal: `failed-files: include` is refused, or causes a warning, wherever it cannot work. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { runWarnings } from '../../../src/pipeline/check/warnings.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { load } from '../helpers.ts';

const KEEPS = 'outputs-on-failure: true';
const TAKES = 'inputs: { IN: "${{ needs.test.outputs.report }}" }';
const ALWAYS = 'if: always()';

async function warningsOf(producer: string, reader: string): Promise<string> {
  const pipeline = await load(`modules:
  test: { run: a, outputs: { report: out }, ${producer} }
  merge: { run: b, needs: test, failed-files: include, ${reader} }`);
  return runWarnings(await compileRun(pipeline)).join('\n');
}

test('warns unless the module can follow a failure that keeps files', async () => {
  assert.equal(await warningsOf(KEEPS, `${TAKES}, ${ALWAYS}`), '');
  assert.equal(await warningsOf(`${KEEPS}, continue-on-error: true`, TAKES), '');
  assert.match(
    await warningsOf(KEEPS, TAKES),
    /no effect, because the module is skipped if `test`/,
  );
  assert.match(
    await warningsOf('', `${TAKES}, ${ALWAYS}`),
    /no effect.*`outputs-on-failure: true`/,
  );
});

test('refuses a module without inputs, and a `foreach` over an artifact', async () => {
  await assert.rejects(warningsOf(KEEPS, ALWAYS), /can only be used with `inputs`/);
  await assert.rejects(
    warningsOf(KEEPS, `${TAKES}, foreach: "\${{ needs.test.outputs.report }}"`),
    /cannot be used with `foreach` over an artifact/,
  );
});
