import type { FastifyInstance, InjectOptions, LightMyRequestResponse } from 'fastify';
import { buildServer } from '../../src/http/server/server.ts';
import type { HttpInit } from '../../src/http/server/services.ts';
import type { Note } from '../../src/ports/observer.ts';
import { FakeNode, fakeSpec } from '../support/fake-node.ts';
import { sharedBlobs } from '../support/node-blobs.ts';

export interface TestServer {
  readonly api: FakeNode;
  readonly app: FastifyInstance;
  readonly notes: Note[];
  /** Sends a request with an allowed Host header, unless the options override it. */
  readonly request: (options: InjectOptions) => Promise<LightMyRequestResponse>;
}

export function testServer(init: Partial<HttpInit> = {}): TestServer {
  const api = new FakeNode();
  const notes: Note[] = [];
  const app = buildServer({
    api,
    blobs: sharedBlobs(),
    observer: { notify: (note) => void notes.push(note) },
    version: '0.8.0',
    compile: () => fakeSpec(),
    ...init,
  });
  return {
    api,
    app,
    notes,
    request: (options) =>
      app.inject({ ...options, headers: { host: 'localhost:8080', ...options.headers } }),
  };
}
