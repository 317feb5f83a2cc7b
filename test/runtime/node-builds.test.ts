/** Every node lists the commit and level of the others, as far as they report them. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { steadyCluster } from '../../sim/scenarios/steady.ts';
import { LEVEL } from '../../src/core/cell/spec/level.ts';
import { createNodeApi } from '../../src/runtime/node-api.ts';

test('every node reports the build commit and level of its peers', () => {
  const cluster = steadyCluster({ seed: 'builds', nodes: 3 });
  const runtimes = cluster.nodes.map((node) => node.runtime!);
  Object.assign(runtimes[0]!.context.init, { commit: '1a2b3c4d' });
  Object.assign(runtimes[1]!.context.init, { commit: '' });
  cluster.run(3000);
  for (const runtime of runtimes) {
    const views = createNodeApi(runtime).nodes();
    const ordered = cluster.nodes.map(({ name }) => views.find((view) => view.name === name)!);
    assert.deepEqual(
      ordered.map(({ commit }) => commit),
      ['1a2b3c4d', undefined, undefined],
    );
    assert.deepEqual(
      ordered.map(({ level }) => level),
      [LEVEL, LEVEL, LEVEL],
    );
  }
});
