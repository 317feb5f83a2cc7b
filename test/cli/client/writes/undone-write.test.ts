/** A command that is repeated with an old request key does not claim a change that it did not make. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { startNode } from '../../../docs/support/cluster-of-one.ts';
import { TestBed } from '../../harness.ts';

const PIPELINE = `
on:
  schedule: [{ cron: "0 3 29 2 *" }]
modules:
  wait: { worker: absent }
`;

test('reusing the request key of a change that was undone [full]', async (t) => {
  const bed = new TestBed(t);
  const { name, httpPort } = await startNode(t, bed.env);
  const url = `http://127.0.0.1:${httpPort}`;
  const skein = async (command: string, env = {}) => {
    const result = await bed.run(command.split(' '), { now: Date.now, stdin: 'a value', env });
    assert.equal(result.code, 0, `${command}: ${result.stdout}${result.stderr}`);
    return result;
  };
  writeFileSync(join(bed.home, 'p.yaml'), PIPELINE);
  await skein('trigger add p.yaml --name other');
  await skein('run p.yaml -d');
  const token = (await skein('token create own --role admin')).stdout.trim();

  const opposites = [
    ['queue pause', 'queue resume'],
    ['runs pause latest', 'runs resume latest'],
    ['trigger pause other', 'trigger resume other'],
    [`node drain ${name}`, `node undrain ${name}`],
  ] as const;
  for (const [command, undo] of [
    ['token revoke ci', 'token create ci --role viewer'],
    ['secret rm A', 'secret set A'],
    ['notify rm ops', `notify add ops ${url}/unused --on success`],
    ['trigger rm p', 'trigger add p.yaml --name p'],
    ...opposites,
    ...opposites.map(([first, second]) => [second, first] as const),
  ] as const)
    await t.test(`${command.replace(name, 'NODE')} warns and changes nothing`, async () => {
      await skein(undo);
      for (const _ of ['first', 'repeated'])
        assert.doesNotMatch(
          (await skein(`${command} --request-key old`)).stderr,
          /warning: (?!no other node)/,
        );
      await skein(undo);
      const { stdout, stderr } = await skein(`${command} --request-key old`);
      assert.match(stdout, /(?:exists again|is (?:not )?(?:paused|draining))\n$/);
      assert.match(stderr, /warning: .*has since been undone.*new request key/);
      const json = await skein(`${command} --request-key old -o json`);
      assert.deepEqual([typeof JSON.parse(json.stdout), json.stderr], ['object', stderr]);
      await skein(`${command} --request-key new`);
    });

  await t.test('worker remove says that the worker has registered again', async () => {
    for (const expected of [/^Removed the worker box/, /^The worker box has registered again/]) {
      const response = await fetch(`${url}/api/v1/workers`, {
        method: 'POST',
        headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
        body: JSON.stringify({ workerId: 'box' }),
      });
      assert.ok(response.ok, await response.text());
      assert.match((await skein('worker remove box --request-key old')).stdout, expected);
    }
  });

  await t.test('a token can revoke itself, although it cannot check the result', async () => {
    const env = { SKEIN_API: url, SKEIN_HTTP_TOKEN: token };
    const { stderr } = await skein('token revoke own --request-key old', env);
    assert.match(stderr, /could not check/);
  });
});

test('node drain accepts a request key on a node that does not support replicated tables', async (t) => {
  const bed = new TestBed(t);
  await bed.serve();
  const { code, stderr } = await bed.run(['node', 'drain', 'node1', '--request-key', 'k']);
  assert.equal(code, 0, stderr);
});
