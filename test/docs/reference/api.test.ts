/** Generates docs/reference/api from the route declarations. */
import test from 'node:test';
import { z } from 'zod';
import {
  clusterEventSchema,
  logEventSchema,
  runEventSchema,
} from '../../../src/http/views/events.ts';
import { testServer } from '../../http/support.ts';
import { FakeNode } from '../../support/fake-node.ts';
import { apiPages, type ApiDocument } from './api-pages.ts';
import { checkDirectory } from './generated.ts';

/** The OpenAPI document describes event streams as plain text, so their payloads are added here. */
const events = [runEventSchema, clusterEventSchema, logEventSchema];

test('the reference describes every route, schema and metric', async (t) => {
  const api = new FakeNode();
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
  checkDirectory('api', apiPages(document, (await request({ url: '/metrics' })).payload));
});
