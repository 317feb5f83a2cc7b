import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ENGINE_TOOL } from '../../../src/core/cell/spec/builtin-tools.ts';
import { nodeId } from '../../../src/core/lib/ids.ts';
import { decodeWork } from '../../../src/protocol/work-codec.ts';
import { ToolSearches } from '../../../src/runtime/worker/tool-searches.ts';
import { FakeContext } from '../fake-context.ts';

const [peer, unconnected, lost] = [nodeId('peer'), nodeId('unconnected'), nodeId('lost')];
const tools = ['php', 'ruby', 'java', ENGINE_TOOL].map((name) => ({ name, withVersion: true }));
const result = { found: [{ name: 'php', version: '8.3' }], missing: ['ruby'] };

test('a failed probe and a built-in tool are not reported as missing', () => {
  const { context, connected, sent } = new FakeContext({
    toolFinder: {
      find: (_tools, done) => done(new Map([['php', '8.3']]), new Map([['java', 'no answer']])),
    },
  });
  connected.add(peer);
  new ToolSearches(context).answer(peer, { type: 'findTools', id: 1, tools });
  assert.deepEqual(decodeWork(sent[0]!.bytes), { type: 'foundTools', id: 1, ...result });
});

test('a search omits unconnected and lost nodes, and ignores a repeated answer', () => {
  const { context, connected, sent } = new FakeContext();
  for (const node of [peer, lost]) connected.add(node);
  const searches = new ToolSearches(context);
  const answers: unknown[] = [];
  searches.ask([peer, unconnected, lost], tools, (all) => answers.push(...all));
  assert.deepEqual(
    sent.map(({ to }) => to),
    [peer, lost],
  );
  const request = decodeWork(sent[0]!.bytes);
  assert.ok(request.type === 'findTools');
  const reply = { type: 'foundTools', id: request.id, ...result } as const;
  searches.receive(peer, reply);
  searches.receive(peer, reply);
  searches.peerDown(lost);
  assert.deepEqual(answers, [{ nodeId: peer, ...result }]);
});
