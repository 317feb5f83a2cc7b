/** Tests `requires.node` and the check of `skein exec --node`. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { fullNodeName, checkNodeName } from '../../../src/cli/client/names/named-node.ts';
import { nameTool, requiredNodeName } from '../../../src/core/cell/spec/builtin-tools.ts';
import { requiresOf } from '../../../src/core/cell/spec/lists/foreach-spec.ts';
import { nodeId } from '../../../src/core/lib/ids.ts';
import { unplaceable, type OfferedNode } from '../../../src/core/plan/explain/unplaceable.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { probeNodes } from '../../../src/pipeline/placement/probe-nodes.ts';
import { lacksAmong } from '../../../src/pipeline/placement/skip-unplaceable.ts';
import { pipelineToJson } from '../../../src/pipeline/print/to-json.ts';
import { capabilities } from '../../core/cell/support/cells.ts';
import { load } from '../helpers.ts';

function node(name: string, state: OfferedNode['state'], tools = { [nameTool(name)]: '' }) {
  return { nodeId: nodeId(name), name, state, version: '1', capabilities: capabilities({ tools }) };
}

const nodes = [node('desk', 'alive'), node('mini', 'draining'), node('off', 'dead', {})];

async function compiled(keys: string) {
  return (await compileRun(await load(`modules: { a: { run: x, ${keys} } }`))).modules[0]!;
}

test('explains why the named node does not take a module', async () => {
  const reasons = {
    desk: undefined,
    dsk: 'requires node dsk, but no node has that name (known nodes: desk, mini, off)',
    mini: 'the only matching node, mini, is drained',
    off: 'requires node off, which is offline',
    'desk, labels: ssd': 'requires node desk, which lacks label ssd',
  };
  for (const [value, reason] of Object.entries(reasons)) {
    const module = await compiled(`requires: { node: ${value} }`);
    assert.equal(unplaceable([module], nodes)[0]?.text, reason);
  }
});

test('each item may name its node, and only an unknown name counts as unplaceable', async () => {
  const module = await compiled('foreach: [desk, off, dsk], requires: { node: "${{ item }}" }');
  const items = requiresOf(module);
  assert.deepEqual(items.map(requiredNodeName), ['desk', 'off', 'dsk']);
  const source = { nodes: async () => nodes, findTools: async () => [] };
  const probed = await probeNodes(
    source,
    await compileRun(await load('modules: { a: { run: x } }')),
  );
  const lacks = items.map((requires) => lacksAmong(probed)(module.action, requires));
  assert.deepEqual(lacks, ['', '', 'the name dsk']);
});

test('a printed pipeline keeps the name of the node', async () => {
  const pipeline = await load('modules: { a: { run: x, requires: { node: desk, tools: git } } }');
  const { modules } = await compileRun(await load(JSON.stringify(pipelineToJson(pipeline))));
  assert.deepEqual(modules[0]!.requires.tools, { git: '*', [nameTool('desk')]: '*' });
});

test('refuses a version of Node.js as a name, and a name with `foreach: nodes`', async () => {
  await assert.rejects(compiled('requires: { node: ">=22" }'), /is not the name of a node/);
  await assert.rejects(compiled('foreach: nodes, requires: { node: desk }'), /cannot name a node/);
});

test('`exec --node` refuses a name that is unknown or shared', () => {
  assert.throws(() => checkNodeName('dsk', nodes), /known nodes: desk, mini, off/);
  assert.throws(() => checkNodeName('desk', [...nodes, ...nodes]), /2 online nodes are named desk/);
  for (const name of ['desk', 'mini', 'off'])
    assert.doesNotThrow(() => checkNodeName(name, [...nodes, node('desk', 'dead')]));
});

test('suggests the default name of a node for its host name', async () => {
  const named = [node('desk-B85xd3', 'alive'), node('mini-Qr71aa', 'alive')];
  const module = await compiled('requires: { node: desk }');
  assert.match(unplaceable([module], named)[0]!.text, /did you mean desk-B85xd3\?/);
  assert.throws(() => checkNodeName('Desk', named), /did you mean desk-B85xd3\?/);
});

test('`exec --node` completes a name that only one node can mean', () => {
  const named = ['tower-zfNdDy', 'tower2-Qr71aa', 'mini-aaaaaa', 'mini-bbbbbb'].map((name) => ({
    name,
    nodeId: `12D3${name.slice(-6)}`,
  }));
  assert.deepEqual(
    ['tower', 'tower2', 'mini-a', 'mini', 'tow'].map((text) => fullNodeName(text, named)),
    ['tower-zfNdDy', 'tower2-Qr71aa', 'mini-a', 'mini', 'tow'],
  );
  assert.equal(fullNodeName('tower', named.slice(1)), 'tower');
});
