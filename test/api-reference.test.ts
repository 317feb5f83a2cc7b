/**
 * Checks that docs/reference/api.md matches the route declarations.
 * After a change, run `node test/api-reference.test.ts --rewrite` and review the diff.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import test from 'node:test';
import { z } from 'zod';
import { clusterEventSchema, logEventSchema, runEventSchema } from '../src/http/views/events.ts';
import { apiPage, type ApiDocument } from './docs/support/api-page.ts';
import { testServer } from './http/support.ts';
import { FakeNode } from './support/fake-node.ts';

const page = new URL('../docs/reference/api.md', import.meta.url);

/** The OpenAPI document describes event streams as plain text, so their payloads are added here. */
const events = [runEventSchema, clusterEventSchema, logEventSchema];

test('api.md lists every route, schema and metric', async (t) => {
  // The routes for table rows and settings are registered only if the node implements these methods.
  const noRows = async (): Promise<never[]> => [];
  const unused = (): never => assert.fail('the reference calls no setting');
  const tables = { listRows: noRows, getRows: noRows, putRow: noRows, deleteRows: noRows };
  const api = Object.assign(new FakeNode(), tables, { retention: unused, fenceTimeout: unused });
  const { app, request } = testServer({ api });
  t.after(() => app.close());
  // A node exports some gauges only while it has a value for them.
  const status = api.status();
  const replication = {
    singleCopyFiles: 0,
    singleCopyBytes: 0,
    offlineFiles: 0,
    offlineBytes: 0,
    checking: false,
    outOfSpace: false,
  };
  const nodes = api.nodes().map((node) => ({ ...node, memoryUsed: 0, diskFree: 0 }));
  t.mock.method(api, 'status', () => ({ ...status, replication }));
  t.mock.method(api, 'nodes', () => nodes);

  const document = (await request({ url: '/api/v1/openapi.json' })).json<ApiDocument>();
  Object.assign(
    document.components.schemas,
    z.toJSONSchema(z.union(events), { io: 'input' }).$defs,
  );
  const text = apiPage(document, (await request({ url: '/metrics' })).payload);

  if (process.argv.includes('--rewrite')) writeFileSync(page, text);
  assert.equal(
    readFileSync(page, 'utf8'),
    text,
    'api.md differs from the code; run: node test/api-reference.test.ts --rewrite',
  );
});
