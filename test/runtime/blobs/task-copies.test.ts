import assert from 'node:assert/strict';
import test from 'node:test';
import fc from 'fast-check';
import { nodeId, type Cid, type NodeId } from '../../../src/core/lib/ids.ts';
import { cidOf } from '../../../src/protocol/blobs/cid.ts';
import { COPY_TRUSTED_MS, CopyRequests } from '../../../src/runtime/blobs/copy-requests.ts';
import {
  FAILED_NODE_BACKOFF_MS,
  TASK_COPY_WAIT_MS,
  TaskCopies,
} from '../../../src/runtime/blobs/task-copies.ts';
import { FakeContext } from '../fake-context.ts';

const peers = [nodeId('one'), nodeId('two')] as const;
const [code, input] = [cidOf('raw', new Uint8Array(32)), cidOf('raw', new Uint8Array(32).fill(1))];
const file = (cid: Cid) => ({ kind: 'file', cid, size: 1, name: 'file', count: 1 }) as const;

function setUp() {
  const fake = new FakeContext();
  for (const peer of peers) fake.connected.add(peer);
  const asked: [NodeId, Cid][] = [];
  fake.context.sendBlob = (node, message) =>
    message.type === 'keep' && asked.push([node, message.cid]) > 0;
  const requests = new CopyRequests(fake.context, undefined as never);
  const copies = new TaskCopies({ context: fake.context, requests, candidates: () => peers });
  const answers: unknown[] = [];
  const submit = (hasInput = false) =>
    copies.ensure(
      { bundles: { [code]: file(code) }, params: hasInput ? { input: file(input) } : {} },
      (error) =>
        answers.push(error === undefined ? 'accepted' : error.data['retryable'] && 'retry'),
    );
  const reply = (node: NodeId, cid: Cid, state: 'whole' | 'full' | 'coming', bytesHere = 1) => {
    requests.receive(node, { type: 'kept', cid, tree: false, check: false, state, bytesHere });
    fake.pass();
  };
  return { fake, requests, asked, answers, submit, reply };
}

test('a burst waits for one copy of its code, and later runs need none for a while', () => {
  const { fake, asked, answers, submit, reply } = setUp();
  submit();
  submit();
  assert.deepEqual([asked, answers], [[[peers[0], code]], []]);
  reply(peers[0], code, 'whole');
  submit();
  assert.deepEqual([asked.length, answers.length], [1, 3]);
  fake.pass(COPY_TRUSTED_MS);
  submit();
  assert.deepEqual([asked.length, answers.length], [2, 3]);
});

test('a run is accepted with one copy only once every other node has refused', () => {
  const { answers, submit, reply } = setUp();
  submit();
  reply(peers[0], code, 'full');
  assert.deepEqual(answers, []);
  reply(peers[1], code, 'full');
  assert.deepEqual(answers, ['accepted']);
});

test('a node that did not answer is asked last for a while', () => {
  const { fake, asked, submit, reply } = setUp();
  submit();
  while (asked.at(-1)![0] !== peers[1]) fake.pass(500);
  reply(peers[1], code, 'whole');
  submit(true);
  assert.deepEqual(asked.at(-1), [peers[1], input]);
  reply(peers[1], input, 'whole');
  fake.pass(FAILED_NODE_BACKOFF_MS);
  submit();
  assert.deepEqual(asked.at(-1), [peers[0], code]);
});

test('a slow copy continues while its client sends the run again', () => {
  const { fake, answers, submit, reply } = setUp();
  submit();
  for (let ms = 0; ms <= TASK_COPY_WAIT_MS; ms += 1000) {
    reply(peers[0], code, 'coming', ms + 1);
    fake.pass(1000);
  }
  submit();
  reply(peers[0], code, 'whole');
  assert.deepEqual(answers, ['retry', 'accepted']);
});

test('every accepted run has a second copy, although nodes come back without their files', () => {
  const steps = fc.array(fc.constantFrom('run', 'run with input', 'second', ...peers), {
    size: 'medium',
  });
  fc.assert(
    fc.property(steps, (all) => {
      const { fake, requests, asked, answers, submit, reply } = setUp();
      let stored: [NodeId, Cid][] = [];
      for (const step of all) {
        if (step === 'second') fake.pass(1000);
        else if (step === 'run' || step === 'run with input') {
          submit(step !== 'run');
          stored.push(...asked);
          for (const [node, cid] of asked.splice(0)) reply(node, cid, 'whole');
          assert.deepEqual(answers.splice(0), ['accepted']);
          for (const cid of step === 'run' ? [code] : [code, input])
            assert.ok(stored.some((copy) => copy[1] === cid));
        } else {
          stored = stored.filter(([node]) => node !== step);
          requests.peerDown(step as NodeId);
        }
      }
    }),
    { numRuns: 40 },
  );
});
