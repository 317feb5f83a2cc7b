/** A node's lack of resources does not count as a failure of the module. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { codeOfError, messageOfError } from '../../../src/executor/shared/node-condition.ts';
import { systemError } from '../../support/system-errors.ts';
import { bench, command } from '../harness.ts';

test('classifies disk errors and resource exhaustion as node conditions, and the rest as module errors', () => {
  const code = (name: Parameters<typeof systemError>[0]): string => codeOfError(systemError(name));
  for (const name of [
    'ENOSPC',
    'EDQUOT',
    'EROFS',
    'EIO',
    'ESTALE',
    'EMFILE',
    'ENFILE',
    'EAGAIN',
    'ENOMEM',
  ] as const)
    assert.equal(code(name), 'NODE_EXHAUSTED', name);
  for (const name of ['E2BIG', 'ENOENT', 'EACCES'] as const)
    assert.equal(code(name), 'MODULE_SPAWN', name);
  assert.equal(codeOfError(new Error('no such thing')), 'MODULE_SPAWN');
  assert.match(messageOfError(Object.assign(new Error(), { code: 'ENOSPC' })), /no space is left/);
});

test("removal of the node's working directory is not reported as a command failure", async (t) => {
  const { run, workDir } = bench(t);
  const outcome = await run(command(`rm -r ${workDir}/*; cat "$SKEIN_PARAMS_FILE"`));
  assert.equal(outcome.error?.code, 'NODE_EXHAUSTED');
  assert.match(outcome.error?.message ?? '', /work directory was deleted.*exit code 1$/);
  assert.equal((await run(command('exit 3'))).error?.code, 'MODULE_EXIT');
});
