/** Tests `skein secret` against a node. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { startNode } from '../../../docs/support/cluster-of-one.ts';
import { TestBed } from '../../harness.ts';

test('limiting a secret tells the admin that a runner can still read it [full]', async (t) => {
  const bed = new TestBed(t);
  await startNode(t, bed.env);
  const secret = async (command: string): Promise<string> => {
    const { code, stderr } = await bed.run(['secret', ...command.split(' ')], { stdin: 'a-value' });
    assert.equal(code, 0, stderr);
    return stderr;
  };
  for (const command of ['set KEY --trigger deploy', 'limit KEY --trigger deploy -o json'])
    assert.match(await secret(command), /runner can still read KEY.*--start deploy/s);
  for (const command of ['set KEY', 'limit KEY --unlimited'])
    assert.equal(await secret(command), '');
});
