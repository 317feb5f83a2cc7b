/** The errors of programs that are installed but do not work. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { explainFailure } from '../../../src/cli/doctor/probe-failure.ts';
import { programChecks } from '../../../src/cli/doctor/program-checks.ts';
import { runProbe } from '../../../src/executor/capabilities/tools.ts';
import { probeEngine } from '../../../src/executor/capabilities/container-engine.ts';

const skip = process.platform === 'win32' && 'needs a POSIX shell';
const bin = mkdtempSync(join(tmpdir(), 'skein-probes-'));
test.after(() => rmSync(bin, { recursive: true }));

function program(name: string, script: string, shell = '/bin/sh'): string {
  writeFileSync(join(bin, name), `#!${shell}\n${script}\n`, { mode: 0o755 });
  return join(bin, name);
}

test(
  'capability detection reports program failures but ignores missing programs',
  { skip },
  async () => {
    const errors: string[] = [];
    const record = (error: string): unknown => errors.push(error);
    for (const file of [
      program('loud', 'echo usage; echo "no https://me:hush@x.test" >&2; echo more >&2; exit 1'),
      program('quiet', 'exit 3'),
      program('orphan', '', '/no/such/shell'),
      'no-such-program',
    ])
      await runProbe(file, [], undefined, record);
    await runProbe(program('slow', 'exec sleep 60'), [], 10, record);
    await probeEngine(
      program('engine', `echo '{"OSType":"","ServerErrors":["no daemon"]}'`),
      record,
    );
    assert.deepEqual(errors, [
      'loud failed: no https://x.test more',
      'quiet failed: exit code 3',
      'orphan failed: its interpreter or loader does not exist (ENOENT)',
      'slow failed: no answer within 0.01 s',
      'engine failed: no daemon',
    ]);
  },
);

test(
  '`skein doctor` shows failed capability checks and warns about bash 3.2',
  { skip },
  async () => {
    const warnings = async (): Promise<string> =>
      (await programChecks([], bin, { git: 'git failed: locked' }))
        .map(({ detail }) => detail)
        .join('\n');
    program('python3', 'echo "pyenv: no such version" >&2; exit 127');
    program('bash', 'echo "GNU bash, version 3.2.57(1)-release"');
    assert.match(
      await warnings(),
      /python3 failed: pyenv[^]*running node, git failed[^]*bash 3\.2\.57/,
    );
    program('bash', 'echo "GNU bash, version 5.3.2(1)-release"');
    assert.doesNotMatch(await warnings(), /bash/);
  },
);

test('the hint for an unreachable host mentions Local Network Privacy only on macOS', () => {
  const address = '/ip4/192.0.2.1/tcp/9000';
  assert.match(explainFailure('no-host', address, '', 'darwin').advice, /Local Network/);
  assert.doesNotMatch(explainFailure('no-host', address, '', 'linux').advice, /Local Network/);
});
