/** What an upgraded node answers while the rest of its simulated cluster has level 5. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Scene } from '../../sim/scenarios/scene.ts';
import { LEVEL } from '../../src/core/cell/spec/level.ts';
import { SUBMISSION_INLINE_BYTES_MAX } from '../../src/io/submissions/limits.ts';
import { compileRun } from '../../src/pipeline/library.ts';
import { encodedSpec } from '../../src/protocol/spec-codec.ts';
import { createNodeApi } from '../../src/runtime/node-api.ts';
import { load } from '../pipeline/helpers.ts';
import { testServer } from './support.ts';

test('a leader on an older version accepts --only for foreach items, but rejects dry runs [full]', async () => {
  const scene = new Scene({ seed: 'older', mutants: new Set() }, { nodes: 3, level: 5 });
  scene.form();
  const upgraded = scene.cluster.nodes.find((node) => node !== scene.leader)!;
  scene.crash(upgraded);
  upgraded.level = LEVEL;
  scene.boot(upgraded);
  scene.run(5000);
  const pipeline = await load('modules: { remote: { foreach: [a, b], worker: w } }');
  const spec = await compileRun(pipeline, {}, { only: ['remote[1]'] });
  const { request } = testServer({
    api: createNodeApi(upgraded.runtime!),
    readElsewhere: () => Promise.resolve(encodedSpec(spec)),
  });
  const post = async (path: string, payload: string): Promise<string> => {
    const headers = { 'content-type': 'application/json', 'idempotency-key': 'key' };
    const pending = request({ method: 'POST', url: `/api/v1/${path}`, headers, payload });
    // The server needs turns of the event loop, and the cluster needs virtual time.
    while ((await Promise.race([pending, setImmediate()])) === undefined) scene.run(1);
    return (await pending).body;
  };
  const body = JSON.stringify({ spec });
  assert.match(await post('runs', body), /"duplicate":false.*"warnings":.*"until every node/);
  // A large body reaches the route in its encoded form.
  const large = body.padEnd(SUBMISSION_INLINE_BYTES_MAX + 1);
  assert.match(await post('runs', large), /"duplicate":true/);
  assert.match(await post('runs:preview', body), /a dry run needs a newer version/);
});
