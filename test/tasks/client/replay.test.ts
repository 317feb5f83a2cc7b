/** Tests which runs a client polls when its shared stream opens. The node is a mock. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import test, { type TestContext } from 'node:test';
import { AWAITED_RUNS_HEADER, ENDS_FROM_HEADER } from '../../../src/api/run-ends.ts';
import { runIdOf } from '../../../src/core/cell/spec/run-id.ts';
import type { CellId } from '../../../src/core/lib/ids.ts';
import { Connection } from '../../../src/tasks/client/connection.ts';
import { httpClientFor } from '../../../src/tasks/client/http-client.ts';
import { replayHeaders } from '../../../src/tasks/client/replay.ts';

const idOf = (run: number, cell = 'a'): string => runIdOf(cell.repeat(32) as CellId, run);
/** The first four runs get streams of their own. */
const IDS = Array.from({ length: 104 }, (_, run) => idOf(run + 1));
const SHARED = IDS.slice(4);

/** Waits for all `IDS`, which have ended, and returns those that were polled. */
async function polledRuns(
  t: TestContext,
  serveStream: (response: ServerResponse, from: string) => void,
): Promise<string[]> {
  const polled: string[] = [];
  const server = createServer(({ url, headers }, response) => {
    const [, runId, route] = /runs\/(.+)\/(\w+)/.exec(url!) ?? [];
    if (runId === undefined) serveStream(response, headers[ENDS_FROM_HEADER] as string);
    else if (route === 'events') response.end('event: final\ndata: {"phase":"failed"}\n\n');
    else {
      polled.push(runId);
      response.end(JSON.stringify({ run: { runId, phase: 'failed' } }));
    }
  });
  t.after(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const api = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { waiter } = new Connection(httpClientFor({ api, token: 'test' }));
  const submittedAt = performance.now();
  const endings = await Promise.all(IDS.map((id) => waiter.wait({ id, submittedAt })));
  assert.ok(endings.every(({ phase }) => phase === 'failed'));
  return IDS.flatMap((id) => polled.filter((one) => one === id));
}

function replay(response: ServerResponse, from: string, count = Infinity): void {
  response.writeHead(200, { [ENDS_FROM_HEADER]: from }).flushHeaders();
  for (const runId of IDS.slice(IDS.indexOf(from)).slice(0, count))
    response.write(`data: ${JSON.stringify({ type: 'run', runId, phase: 'failed' })}\n\n`);
}

test('no run is polled if the node replays the ends', async (t) => {
  assert.deepEqual(await polledRuns(t, replay), []);
});

test('a new connection continues with the oldest run that is still awaited', async (t) => {
  const starts: string[] = [];
  const polled = await polledRuns(t, (response, from) => {
    if (starts.push(from) > 1) return replay(response, from);
    replay(response, from, 30);
    response.end();
  });
  assert.deepEqual([starts, polled], [[SHARED[0], SHARED[30]], []]);
});

test('the runs before the start of the replay are polled once', async (t) => {
  assert.deepEqual(
    await polledRuns(t, (response) => replay(response, SHARED[10]!)),
    SHARED.slice(0, 10),
  );
});

const withoutReplay: Record<string, (response: ServerResponse) => void> = {
  'ignores the header': (response) => response.flushHeaders(),
  'is in another cell': (response) =>
    response.writeHead(200, { [ENDS_FROM_HEADER]: idOf(1, 'b') }).flushHeaders(),
  'is behind a proxy that buffers': () => undefined,
};
for (const [what, serveStream] of Object.entries(withoutReplay))
  test(`each run is polled once if the node ${what}`, async (t) => {
    assert.deepEqual(await polledRuns(t, serveStream), SHARED);
  });

test('a replay begins with the first submitted run of the newest cell', () => {
  const awaited = [
    { id: idOf(2) },
    { id: idOf(3, 'b'), submittedAt: 0 },
    ...[7, 5, 6].map((run) => ({ id: idOf(run), submittedAt: 0 })),
  ];
  assert.deepEqual(replayHeaders(awaited), {
    [ENDS_FROM_HEADER]: idOf(5),
    [AWAITED_RUNS_HEADER]: '4',
  });
  assert.equal(replayHeaders(awaited.slice(0, 1))[ENDS_FROM_HEADER], 'next');
});
