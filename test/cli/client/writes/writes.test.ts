/** The command line keeps one request key for the retries of a write, and prints partition warnings. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { Client } from '../../../../src/client/client.ts';
import { withAdvice } from '../../../../src/cli/client/writes/write.ts';
import { unknownOutcomeHint } from '../../../../src/error-hints.ts';
import { SkeinError } from '../../../../src/errors.ts';
import type { WriteOptions } from '../../../../src/runtime/api.ts';
import { FakeNode, fakeSpec } from '../../../support/fake-node.ts';
import { startNode } from '../../../docs/support/cluster-of-one.ts';
import { TestBed } from '../../harness.ts';

const commands = [
  ['pause', 'runs pause RUN', true],
  ['resume', 'runs resume RUN', true],
  ['cancel', 'cancel RUN', true],
  ['remove', 'runs rm RUN -o name', false],
  ['pauseQueue', 'queue pause', true],
  ['resumeQueue', 'queue resume', true],
  ['drain', 'node drain node1', true],
  ['drain', 'node undrain node1', true],
  ['vouch', 'node vouch node1', false],
  ['recoverCluster', 'cluster recover', false],
  ['recoverCluster', 'cluster recover --vouch', false],
] as const;

test('each write gets a unique request key that is reused on retry [full]', async (t) => {
  const bed = new TestBed(t);
  const api = Object.assign(new FakeNode(), {
    partitionWarning: () => ({ nodes: [], message: 'far is unreachable' }),
  });
  await bed.serve(api);
  const { runId } = await api.submit(fakeSpec());
  const used = new Set<string | undefined>([undefined]);
  for (const [method, command, warns] of commands) {
    const keys: (string | undefined)[] = [];
    const original = (api[method] as (...values: unknown[]) => unknown).bind(api);
    Object.assign(api, {
      [method]: (...values: unknown[]) => {
        keys.push((values.at(-1) as WriteOptions).requestKey);
        if (keys.length === 1) throw new SkeinError('NO_LEADER', 'no leader');
        return original(...values);
      },
    });
    const { code, stderr } = await bed.run(command.replace('RUN', runId).split(' '));
    assert.deepEqual([code, stderr], [0, warns ? 'warning: far is unreachable\n' : ''], command);
    assert.deepEqual(keys, [keys[0], keys[0]], command);
    assert.ok(!used.has(keys[0]), command);
    used.add(keys[0]);
    Object.assign(api, { [method]: original });
  }
});

test('each of several cancelled runs is printed with the partition warning [full]', async (t) => {
  const bed = new TestBed(t);
  const warning = { nodes: [], message: 'far is unreachable' };
  const api = Object.assign(new FakeNode(), { partitionWarning: () => warning });
  await bed.serve(api);
  const runs = [await api.submit(fakeSpec()), await api.submit(fakeSpec())].map(
    ({ runId }) => runId,
  );
  const { stdout, stderr } = await bed.run(['runs', 'cancel', ...runs, '-o', 'json']);
  assert.equal(stdout.match(/"warning":/g)?.length, 2);
  assert.equal(stderr, 'warning: far is unreachable\n');
});

test('suggests retrying a write only if the outcome is unknown', () => {
  const hint = (error: SkeinError): unknown =>
    (withAdvice(error, 'Repeat.') as SkeinError).data['hint'];
  assert.equal(
    hint(new SkeinError('NO_LEADER', '')),
    'The request may have been recorded. Repeat.',
  );
  assert.match(
    String(hint(new SkeinError('API_UNREACHABLE', '', { mayBeDelivered: true }))),
    /Repeat\.$/,
  );
  assert.equal(hint(new SkeinError('API_UNREACHABLE', '')), undefined);
  assert.equal(hint(new SkeinError('RUN_FINAL', '')), undefined);
});

test('a specific NO_QUORUM hint from the node replaces the default hint', () => {
  const shown = (hint: string): unknown =>
    (withAdvice(new SkeinError('NO_QUORUM', '', { hint }), 'Repeat.') as SkeinError).data['hint'];
  assert.equal(shown('Use the key.'), 'Use the key. The request may have been recorded. Repeat.');
  assert.equal(
    shown(unknownOutcomeHint('NO_QUORUM', 'Send the header.')),
    unknownOutcomeHint('NO_QUORUM', 'Repeat.'),
  );
});

test('commands that modify secrets, tokens, receivers, triggers or workers send --request-key', async (t) => {
  const bed = new TestBed(t);
  const request = t.mock.method(Client.prototype, 'request', () =>
    Promise.reject(new SkeinError('NO_LEADER', 'no leader')),
  );
  for (const command of [
    'secret set A',
    'secret rm A',
    'token create a --role viewer',
    'token revoke a',
    'notify add a',
    'notify rm a',
    'trigger rm a',
    'worker remove a',
  ]) {
    request.mock.resetCalls();
    const { stderr } = await bed.run([...command.split(' '), '--request-key', 'k1'], {
      stdin: 'value',
    });
    const advice = command.startsWith('token create')
      ? /If `skein token list` shows a, revoke it/
      : /Repeat the command with --request-key k1 /;
    assert.match(stderr, advice, command);
    const sent = request.mock.calls.map((call) => call.arguments[2]?.headers);
    assert.deepEqual(sent, [{ 'idempotency-key': 'k1' }], command);
  }
});

test('`exec`, `runs rm` and `secret rm` are idempotent for the same request key [full]', async (t) => {
  const bed = new TestBed(t);
  await startNode(t, bed.env);
  const skein = async (command: string): Promise<string[]> => {
    const { code, stdout, stderr } = await bed.run(command.split(' '), {
      now: Date.now,
      stdin: 'a value',
    });
    assert.equal(code, 0, `${command}: ${stderr}`);
    return stdout.split('\n').filter((text) => text !== '');
  };
  for (const key of ['a', 'a', 'b']) await skein(`exec --request-key ${key} true`);
  const runs = await skein('runs list -o name');
  assert.equal(runs.length, 2);
  const remove = `runs rm ${runs.join(' ')} --request-key c -o name`;
  assert.deepEqual([await skein(remove), await skein(remove)], [runs, runs]);
  assert.deepEqual(await skein('runs list -o name'), []);

  for (let round = 0; round < 2; round++) {
    await skein('secret set A');
    await skein('secret rm A --request-key d');
  }
  assert.deepEqual(await skein('secret list -o name'), ['A']);
});

test('`cluster fence-timeout` sets and resets the timeout, and names its range [full]', async (t) => {
  const bed = new TestBed(t);
  await startNode(t, bed.env);
  const timeout = async (...words: string[]): Promise<string> => {
    const { stdout, stderr } = await bed.run(['cluster', 'fence-timeout', ...words], {
      now: Date.now,
    });
    return stdout + stderr;
  };
  const initial = await timeout();
  assert.match(initial, /^The fence timeout is [\d.]+ s, the default\.\n$/);
  for (const refused of ['1s', '6m']) assert.match(await timeout(refused), /between .* and 5 min/);
  assert.match(await timeout('soon'), /"soon" is not a fence timeout.*such as 30s/s);
  assert.match(await timeout('30s', '--request-key', 'a'), /^The fence timeout is 30 s\./);
  assert.equal(await timeout('default'), initial);
  assert.equal(await timeout('30s', '--request-key', 'a'), initial);
});

test('`queue placement` sets the placement policy, and ignores a repeated request key [full]', async (t) => {
  const bed = new TestBed(t);
  await startNode(t, bed.env);
  const placement = async (...words: string[]): Promise<string> => {
    const { stdout, stderr } = await bed.run(['queue', 'placement', ...words], { now: Date.now });
    return stdout + stderr;
  };
  assert.equal(await placement(), 'the placement policy is least-loaded\n');
  assert.match(await placement('pack'), /no placement policy "pack".*round-robin, packed/s);
  assert.equal(await placement('packed', '--request-key', 'a', '-o', 'name'), 'packed\n');
  await placement('round-robin');
  assert.equal(await placement('packed', '--request-key', 'a', '-o', 'name'), 'round-robin\n');
});
