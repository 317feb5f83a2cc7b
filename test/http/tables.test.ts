/** The routes of the replicated tables, on a simulated cluster. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { steadyCluster } from '../../sim/scenarios/steady.ts';
import { createNodeApi } from '../../src/runtime/node-api.ts';
import { within } from '../runtime/within.ts';
import { testServer } from './support.ts';

test('table rows are written and read over HTTP, and invalid requests get descriptive errors', async () => {
  const cluster = steadyCluster({ seed: 'tables', nodes: 2 });
  const [a, b] = cluster.nodes.map(({ runtime }) => createNodeApi(runtime!));
  const { request } = testServer({ api: a! });
  const send = async (method: 'GET' | 'PUT' | 'DELETE', path: string, value?: unknown) => {
    const body = value === undefined ? {} : { payload: { value } };
    const pending = request({ method, url: `/api/v1/tables${path}`, ...body });
    // The server needs turns of the event loop, and the cluster needs virtual time.
    while ((await Promise.race([pending, setImmediate()])) === undefined) cluster.run(20);
    const response = await pending;
    return `${response.statusCode} ${response.body}`;
  };
  assert.match(await send('GET', ''), /^200 .*"pauses".*"maxLength":240/);
  assert.match(await send('PUT', '/pauses/queue', { reason: 'x' }), /^200 .*"reason":"x"/);
  assert.equal((await within(cluster, b!.queue())).paused?.reason, 'x');
  assert.match(await send('GET', '/pauses'), /^200 {"count":1/);
  assert.match(await send('DELETE', '/pauses/queue'), /^200 {"count":0/);
  assert.match(await send('GET', '/pauses/queue'), /^404 .*has no key/);
  assert.match(await send('GET', '/constructor'), /^404 .*tables: drains, pauses/);
  assert.match(await send('PUT', '/pauses/other', { reason: '' }), /^400 .*must be the word/);
  assert.match(await send('PUT', '/pauses/queue', { reason: 1 }), /^400 .*value\.reason/);
  assert.match(await send('PUT', '/drains/nobody', {}), /^404 .*full id of a node/);
  assert.match(await send('DELETE', `/drains/${'x'.repeat(300)}`), /^400 .*1 to 200/);
});

test('the placement policy can be set and read', async () => {
  const cluster = steadyCluster({ seed: 'placement', nodes: 1 });
  const { request } = testServer({ api: createNodeApi(cluster.nodes[0]!.runtime!) });
  const send = async (method: 'GET' | 'PUT', payload?: object): Promise<string> => {
    const pending = request({
      method,
      url: '/api/v1/queue/placement',
      ...(payload && { payload }),
    });
    while ((await Promise.race([pending, setImmediate()])) === undefined) cluster.run(20);
    const { statusCode, body } = await pending;
    return `${statusCode} ${body.trim()}`;
  };
  assert.match(await send('PUT', { policy: 'random' }), /^400 /);
  assert.match(await send('PUT', { policy: 'packed' }), /^200 {"policy":"packed"}/);
  assert.equal(await send('GET'), '200 {"policy":"packed"}');
});
