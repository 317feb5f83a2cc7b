/** A simulated cluster with an HTTP server on each node. */
import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import type { InjectOptions, LightMyRequestResponse } from 'fastify';
import type { Cluster } from '../../../sim/cluster.ts';
import { steadyCluster } from '../../../sim/scenarios/steady.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import type { HttpInit } from '../../../src/http/server/services.ts';
import { ClusterAccess } from '../../../src/runtime/client/cluster-access.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';
import { ClusterSecrets } from '../../../src/runtime/secrets/cluster-secrets.ts';
import { testServer, type TestServer } from '../support.ts';

export const OWNER = 'the-token-of-the-owner';

/** @param route A method and a URL, such as `GET /livez`. */
export type Call = (
  token: string,
  route: string,
  options?: InjectOptions,
) => Promise<LightMyRequestResponse>;

export function nodeServer(node: SimNode, init: Partial<HttpInit> = {}): TestServer {
  return testServer({
    api: createNodeApi(node.runtime!),
    clusterAccess: new ClusterAccess(node.runtime!),
    httpWorkers: node.runtime!.httpWorkers,
    secrets: new ClusterSecrets(node.runtime!),
    token: OWNER,
    ...init,
  });
}

export function serve(cluster: Cluster, node: SimNode, init: Partial<HttpInit> = {}): Call {
  const { request } = nodeServer(node, init);
  return async (token, route, options = {}) => {
    const [method, url] = route.split(' ') as ['GET', string];
    const headers = { ...(token !== '' && { authorization: `Bearer ${token}` }) };
    const pending = request({
      ...options,
      method,
      url,
      headers: { ...headers, ...options.headers },
    });
    // The server needs turns of the event loop, and the cluster needs virtual time.
    while ((await Promise.race([pending, setImmediate()])) === undefined) cluster.run(5);
    return pending;
  };
}

export async function createToken(
  call: Call,
  name: string,
  role: string,
  limits?: object,
): Promise<string> {
  const response = await call(OWNER, 'POST /api/v1/tokens', { payload: { name, role, limits } });
  assert.equal(response.statusCode, 201, response.body);
  return response.json<{ token: string }>().token;
}

export function accessCluster(seed: string, nodes: number): { cluster: Cluster; servers: Call[] } {
  const cluster = steadyCluster({ seed, nodes });
  return { cluster, servers: cluster.nodes.map((node) => serve(cluster, node)) };
}
