/** `skein token create` against a node of its own. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { startNode } from '../../docs/support/cluster-of-one.ts';
import { TestBed } from '../harness.ts';

test('a scope that names an unknown trigger or parameter is stored with a warning [full]', async (t) => {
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
  assert.match(await skein('token create a --start deploy --param v'), /warning: .*no parameters/);

  // The trigger has no registered value for a parameter that its webhook supplies.
  const params = 'params: { version: { required: true }, region: { default: eu } }';
  const on = 'on: { webhook: { provider: github, secret: HOOK, params: { version: tag } } }';
  writeFileSync(
    join(bed.home, 'q.yaml'),
    `${on}\n${params}\nmodules: { ship: { worker: absent } }`,
  );
  await bed.run(['secret', 'set', 'HOOK'], { stdin: 'a-long-enough-webhook-secret' });
  await skein('trigger add q.yaml --name release');
  const both = '--start deploy --start release';
  assert.doesNotMatch(
    await skein(`token create b ${both} --param version --param region`),
    /warning/,
  );
  assert.match(
    await skein(`token create c ${both} --param verison`),
    /warning: .verison. is not a parameter of deploy or release; did you mean .?version/i,
  );
  assert.doesNotMatch(await skein(`token create d ${both} --start later --param v`), /not a param/);
});
