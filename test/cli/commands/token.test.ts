/** `skein token create` against a node of its own. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { startNode } from '../../docs/support/cluster-of-one.ts';
import { TestBed } from '../harness.ts';

test('a scope that names an unknown trigger is stored with a warning [full]', async (t) => {
  const bed = new TestBed(t);
  await startNode(t, bed.env);
  const skein = async (command: string): Promise<string> => {
    const { code, stderr } = await bed.run(command.split(' '), { now: Date.now });
    assert.equal(code, 0, stderr);
    return stderr;
  };
  writeFileSync(join(bed.home, 'p.yaml'), 'modules: { ship: { worker: absent } }');
  await skein('trigger add p.yaml --name deploy');
  assert.doesNotMatch(await skein('token create ci --start deploy'), /warning/);
  assert.match(
    await skein('token create ada --start deploy --approve deplyo'),
    /warning: no trigger is named .deplyo.; did you mean .?deploy/i,
  );
});
