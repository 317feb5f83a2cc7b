/** The real notifier against small servers on loopback. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { createServer, type Socket } from 'node:net';
import test from 'node:test';
import { messageOf } from '../../../../src/features/notifications/io/message.ts';
import { realNotifier } from '../../../../src/features/notifications/io/notifier.ts';
import { eventNames } from '../../../../src/records/automation/notifications.ts';
import { listen, startWebhook } from '../../../support/receivers.ts';
import { DELIVERED, errorOf, failure, filledWith, marked, send } from './support.ts';
import { teamsBody } from '../../../../src/features/notifications/io/bodies.ts';

interface ChatBody {
  readonly text: string;
  readonly blocks: readonly { readonly text: { readonly type: string; readonly text: string } }[];
}

test('a webhook notification includes suggested commands and repeats its ID in a header', async (t) => {
  const { host, received } = await startWebhook(t);
  assert.deepEqual(await send(`http://me:p%40ss@${host}/hook?a=1`), DELIVERED);
  const { url, headers, body } = received[0]!;
  assert.equal(url, '/hook?a=1');
  assert.equal(headers['webhook-id'], failure.id);
  assert.equal(headers.authorization, `Basic ${btoa('me:p@ss')}`);
  assert.deepEqual(body, {
    id: failure.id,
    event: 'failure',
    time: '2026-03-01T03:00:12.000Z',
    cluster: 'lab',
    title: 'raw → clean failed',
    message: `load[1] failed

Module: load[1]
Error: exited with 3
Node: anser
Run: a1b2, 12 s after it was submitted
Trigger: nightly
Parameters: env=prod
Cluster: lab
Time: 2026-03-01 03:00:12 UTC

End of the log:
| copying
| no such table

Next:
skein runs view 019c-run
skein logs 019c-run 'load[1]'`,
    run: {
      id: '019c-run',
      pipeline: 'raw → clean',
      trigger: 'nightly',
      startedBy: null,
      durationMs: 12_000,
    },
    module: 'load[1]',
    step: null,
    node: 'anser',
    reason: 'load[1] failed',
    error: { code: 'MODULE_FAILED', message: 'exited with 3' },
    failures: 1,
  });
});

test('each type of notification has its own title and a suggested command', () => {
  const messages = [...eventNames, 'replaced' as const, 'test' as const].map((event) =>
    messageOf({ ...failure, event }),
  );
  assert.equal(new Set(messages.map(({ title }) => title)).size, messages.length);
  for (const { commands } of messages) assert.match(commands[0]!, /^skein /);
});

test('a notification keeps the lines of a source excerpt', () => {
  const error = { code: 'PIPELINE_INVALID', message: 'unknown key\n 3 | rnu: a\n   | ^^^' };
  const { details } = messageOf({ ...failure, error });
  assert.ok(details.includes('\nError:\n| unknown key\n|  3 | rnu: a\n|    | ^^^\n'), details);
  assert.doesNotMatch(details, /Error: /);
});

test('notification delivery treats a redirect as an error and does not follow it', async (t) => {
  const { host, received } = await startWebhook(t, (response, url) =>
    response.writeHead(Number(url.slice(1)), { location: '/200' }).end(),
  );
  for (const status of [301, 302, 307, 308])
    assert.match(
      await errorOf(`http://${host}/${status}`),
      /^refused: .*redirects are not followed/,
    );
  assert.equal(received.length, 4);
});

test("a temporary notification error asks for a retry after the receiver's Retry-After delay", async (t) => {
  let [status, delay] = [0, ''];
  const { host } = await startWebhook(t, (response) =>
    response.writeHead(status, { 'retry-after': delay }).end(),
  );
  const attempt = async (...answer: [number, string]): Promise<unknown> => {
    [status, delay] = answer;
    const result = await send(`http://${host}/`);
    return result.type === 'retry' ? result.afterMs : result.type;
  };
  assert.equal(await attempt(429, '120'), 120_000);
  assert.equal(await attempt(503, 'Sun, 06 Nov 1994 08:49:37 GMT'), 0);
  const inAnHour = new Date(Date.now() + 3_600_000).toUTCString();
  assert.ok(Math.abs(Number(await attempt(503, inAnHour)) - 3_600_000) < 600_000);
  assert.equal(await attempt(500, '-5'), undefined);
  assert.equal(await attempt(404, '1'), 'refused');
});

test("notification errors do not expose the receiver's address or the response body", async (t) => {
  const { host } = await startWebhook(t, (response, url) =>
    response.writeHead(404, `No ${url}`).end(`Cannot POST ${url}`),
  );
  const mailHost = await listen(
    t,
    createServer((socket) => socket.on('error', () => {}).end('554 hush\r\n')),
  );
  const cases = {
    [`http://:hush@${host}/hush?hush`]: /^refused: the receiver answered 404 Not Found/,
    [`https://${host}/hush`]: /^retry: the TLS handshake failed/,
    [`http://${mailHost}/hush`]: /^retry: the receiver speaks another protocol/,
    [`smtp://me:hush@${mailHost}?to=a@b.test`]: /^refused: the mail server answered 554/,
    [`smtp://me:hush/x@${mailHost}?to=a@b.test`]: /^refused: the address is not a valid URL/,
    [`http://:hush%0A@${host}/`]: /^refused: the address /,
    hush: /^refused: the address does not start/,
  };
  for (const [url, expected] of Object.entries(cases)) {
    const error = await errorOf(url);
    assert.match(error, expected);
    assert.doesNotMatch(error, /hush/);
  }
});

test('notification delivery does not read an endless response body', async (t) => {
  const { host } = await startWebhook(t, (response) => response.write('x'));
  assert.deepEqual(await send(`http://${host}/`), DELIVERED);
});

test('a hung notification receiver does not delay others, and is disconnected on abort', async (t) => {
  const silent = createServer((socket) => socket.on('error', () => {}).resume());
  const silentHost = await listen(t, silent);
  const { host } = await startWebhook(t);
  for (const url of [`http://${silentHost}/`, `smtp://${silentHost}?to=a@b.test`]) {
    const abort = realNotifier.send({ url, format: 'json' }, failure, () => assert.fail(url));
    const [socket] = (await once(silent, 'connection')) as [Socket];
    assert.deepEqual(await send(`http://${host}/`), DELIVERED);
    abort();
    await new Promise((resolve) => socket.once('close', resolve));
  }
});

test('escapes markup and mentions in chat messages', async (t) => {
  const { host, received } = await startWebhook<ChatBody>(t);
  for (const notification of [marked, ...['&', '@', '😀'].map(filledWith)])
    assert.deepEqual(await send(`slack+http://${host}/`, notification), DELIVERED);
  assert.match(received[0]!.body.text, /&lt;!channel&gt;/);
  for (const { text, blocks } of received.map(({ body }) => body)) {
    assert.ok(Buffer.byteLength(text) <= 2000);
    assert.match(text, /^```\n[^]*\nskein logs 019c-run 'load\[1\]'\n```$/);
    for (const shown of [text.slice(4, -4), ...blocks.map((block) => block.text.text)])
      assert.doesNotMatch(shown, /[<>\u202e]|@\w|``|&(?!amp;|lt;|gt;)|[^\P{Cc}\n]|\p{Cs}/u);
    assert.ok(blocks.every((block) => block.text.type === 'plain_text'));
  }
});

test('the Teams payload adds a size-limited Adaptive Card to the webhook fields', () => {
  assert.match(
    JSON.stringify(teamsBody(failure)),
    /"event":"failure".*"type":"message".*card\.adaptive.*"TextRun","text":"raw → clean failed"/,
  );
  const longest = JSON.stringify(teamsBody(filledWith('x\n')));
  assert.ok(longest.slice(longest.indexOf('"attachments"')).length < 5000);
  assert.ok(longest.length < 28_000);
});

test('a heartbeat is a GET request with the query and credentials of its URL', async (t) => {
  const seen: unknown[] = [];
  const server = createHttpServer(({ method, url, headers }, reply) => {
    seen.push([method, url, headers.authorization]);
    reply.writeHead(seen.length === 1 ? 200 : 404).end();
  });
  const url = `http://me:p%40ss@${await listen(t, server)}/push/secret?status=up`;
  const ping = () => new Promise((resolve) => realNotifier.ping!(url, resolve));
  assert.deepEqual(await ping(), DELIVERED);
  assert.deepEqual(seen, [['GET', '/push/secret?status=up', `Basic ${btoa('me:p@ss')}`]]);
  const failed = JSON.stringify(await ping());
  assert.match(failed, /404/);
  assert.doesNotMatch(failed, /secret/);
});
