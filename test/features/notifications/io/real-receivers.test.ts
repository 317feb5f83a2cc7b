/** Reads notifications back from real ntfy and mailpit servers. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import tls from 'node:tls';
import { issueSelfSigned } from '../../../../src/http/tls/self-signed.ts';
import { missing, startMailpit, startNtfy } from '../../../support/receivers.ts';
import { DELIVERED, errorOf, failure, filledWith, marked, send } from './support.ts';

const needsNtfy = { skip: missing('ntfy') ?? false };
const needsMailpit = { skip: missing('mailpit') ?? false };

function temporaryDirectory(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'skein-receivers-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

test(
  'ntfy accepts notifications with arbitrary titles and lengths [full]',
  needsNtfy,
  async (t) => {
    const ntfy = await startNtfy(t);
    const sent = [failure, marked, ...['→', '😀', '"', 'x'].map(filledWith)];
    for (const notification of sent)
      assert.deepEqual(await send(`ntfy+http://${ntfy.host}/ops`, notification), DELIVERED);
    const messages = await ntfy.read('ops');
    assert.equal(messages.length, sent.length);
    assert.equal(messages[0]!.title, 'raw → clean failed');
    assert.match(messages[1]!.message, /^<!channel> <@U1>/);
    assert.match(messages[2]!.message, /→…\n/);
    for (const { title, message, sequence_id, content_type, attachment } of messages) {
      assert.deepEqual([sequence_id, content_type, attachment], [failure.id, undefined, undefined]);
      assert.match(message, /\nskein logs 019c-run 'load\[1\]'$/);
      assert.doesNotMatch(title + message, /[\ufffd\u202e]|[^\P{Cc}\n]/u);
    }
  },
);

test('ntfy accepts a token or a password [full]', needsNtfy, async (t) => {
  const env = { NTFY_AUTH_FILE: join(temporaryDirectory(t), 'users.db') };
  const ntfy = await startNtfy(t, { ...env, NTFY_AUTH_DEFAULT_ACCESS: 'read-only' });
  const run = (...args: string[]): string =>
    execFileSync('ntfy', args, {
      env: { PATH: process.env['PATH'], NTFY_PASSWORD: 'p@ss', ...env },
      encoding: 'utf8',
    });
  run('user', 'add', '--role=admin', 'me');
  const [token] = /tk_\w+/.exec(run('token', 'add', 'me'))!;
  assert.match(await errorOf(`ntfy+http://${ntfy.host}/ops`), /^refused: .* 403 .*token/);
  assert.deepEqual(await send(`ntfy+http://:${token}@${ntfy.host}/ops`), DELIVERED);
  assert.deepEqual(await send(`ntfy+http://me:p%40ss@${ntfy.host}/ops`), DELIVERED);
  assert.equal((await ntfy.read('ops')).length, 2);
});

test(
  'email notifications are plain text with a stable Message-ID [full]',
  needsMailpit,
  async (t) => {
    const mailpit = await startMailpit(t, ['--smtp-allowed-recipients', String.raw`@ok\.test$`]);
    const server = `smtp://${mailpit.host}`;
    for (const notification of [failure, marked])
      assert.deepEqual(await send(`${server}?to=a+b@ok.test,c@ok.test`, notification), DELIVERED);
    const mails = await mailpit.read();
    for (const { MessageID, HTML, To, Bcc, Text } of mails) {
      assert.deepEqual([MessageID, HTML, Bcc], [`${failure.id}@ok.test`, '', []]);
      assert.equal(To.map(({ Address }) => Address).join(), 'a+b@ok.test,c@ok.test');
      assert.match(Text, /skein logs 019c-run 'load\[1\]'/);
    }
    const [first, second] = mails.map(({ Subject }) => Subject).toSorted();
    assert.match(first!, /^\[Skein\] <!channel> .* Bcc: x@x\.test failed$/);
    assert.equal(second, '[Skein] raw → clean failed');
    assert.match(await errorOf(`${server}?to=a@no.test`), /^refused: .* 550 to the recipients/);
    assert.match(
      await errorOf(`${server}?to=a@no.test,a@ok.test`),
      /^refused: .* 1 of 2 recipients/,
    );
    assert.match(await errorOf(`${server}?to=a@ok.test&starttls=true`), /^refused: .* to STARTTLS/);
  },
);

for (const [mode, scheme, query] of [
  ['starttls', 'smtp', '&starttls=true'],
  ['tls', 'smtps', ''],
] as const)
  test(
    `email delivery uses ${mode} and verifies the server's certificate [full]`,
    needsMailpit,
    async (t) => {
      const directory = temporaryDirectory(t);
      const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
      const certificate = issueSelfSigned(privateKey, ['127.0.0.1'], Date.now());
      const [certFile, keyFile] = [join(directory, 'cert.pem'), join(directory, 'key.pem')];
      writeFileSync(certFile, certificate);
      writeFileSync(keyFile, privateKey.export({ type: 'pkcs8', format: 'pem' }));
      const mailpit = await startMailpit(
        t,
        ['--smtp-tls-cert', certFile, '--smtp-tls-key', keyFile, `--smtp-require-${mode}`],
        { MP_SMTP_AUTH: 'me:p@ss' },
      );
      const url = (password: string): string =>
        `${scheme}://me:${password}@${mailpit.host}?to=a@ok.test${query}`;
      assert.match(await errorOf(url('p%40ss')), /^retry: .*certificate is not trusted/);
      tls.setDefaultCACertificates([certificate]);
      assert.match(await errorOf(url('wrong')), /^refused: .* 535 to the login/);
      assert.deepEqual(await send(url('p%40ss')), DELIVERED);
      assert.deepEqual(
        (await mailpit.read()).map(({ Username }) => Username),
        ['me'],
      );
    },
  );
