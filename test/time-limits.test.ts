/** A test that hangs must fail the run, and npm must be able to reach its registry from a test. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'node:test';
import { npmEnvironment, plainEnvironment } from './support/environment.ts';

test('a test file that blocks the event loop is killed and reported as failed', (t) => {
  const directory = mkdtempSync(path.join(tmpdir(), 'skein-stall-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const file = path.join(directory, 'stall.mjs');
  writeFileSync(file, 'Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 120_000);');
  const runner = path.join(directory, 'runner.mjs');
  writeFileSync(
    runner,
    `import { run } from 'node:test';
    import { failWhenStalled } from ${JSON.stringify(import.meta.resolve('./support/time-limits.ts'))};
    failWhenStalled(run({ files: [${JSON.stringify(file)}] }).resume(), 200);`,
  );
  const { status, stdout } = spawnSync(process.execPath, [runner], {
    env: plainEnvironment(),
    encoding: 'utf8',
    timeout: 60_000,
  });
  assert.match(stdout, /made no progress/);
  assert.equal(status, 1);
});

test('child processes in tests inherit the certificate authority settings', (t) => {
  t.mock.property(process, 'env', {
    NODE_EXTRA_CA_CERTS: 'ca.pem',
    NODE_OPTIONS: '--use-openssl-ca',
    SKEIN_KEY: 'secret',
  });
  assert.deepEqual(plainEnvironment(), { NODE_EXTRA_CA_CERTS: 'ca.pem' });
  assert.partialDeepStrictEqual(npmEnvironment(), {
    NODE_EXTRA_CA_CERTS: 'ca.pem',
    NODE_OPTIONS: '--use-openssl-ca',
  });
});
