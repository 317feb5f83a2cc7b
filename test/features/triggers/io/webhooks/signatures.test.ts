/** Goal: signatures are verified as their senders document them, and identify redeliveries. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import test from 'node:test';
import { DELIVERY_AGE_MS_MAX } from '../../../../../src/features/triggers/io/webhooks/limits.ts';
import { verify } from '../../../../../src/features/triggers/io/webhooks/signatures.ts';
import type { WebhookProvider } from '../../../../../src/records/automation/webhook.ts';

/** The example in GitHub's "Validating webhook deliveries". */
const github = {
  secret: "It's a Secret to Everybody",
  body: 'Hello, World!',
  hex: '757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17',
};
/** The example that the Standard Webhooks libraries are tested with. */
const standard = {
  secret: 'whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw',
  body: '{"test": 2432232314}',
  headers: {
    'webhook-id': 'msg_p5jXN8AQM9LWM0D4loKWxJek',
    'webhook-timestamp': '1614265330',
    'webhook-signature': 'v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=',
  },
};
const signedAtMs = 1_614_265_330_000;

type Headers = Record<string, string>;
const verdict = (
  provider: WebhookProvider,
  { secret, body }: { secret: string; body: string | Buffer },
  headers: Headers,
  nowMs = signedAtMs,
) => verify(provider, secret, { headers, body: Buffer.from(body) }, nowMs);

test('webhook verification accepts the published example signatures and rejects modified ones', () => {
  const examples: readonly (readonly [
    WebhookProvider,
    typeof github | typeof standard,
    Headers,
  ])[] = [
    ['github', github, { 'x-hub-signature-256': `sha256=${github.hex}` }],
    ['gitea', github, { 'x-gitea-signature': github.hex }],
    ['forgejo', github, { 'x-forgejo-signature': github.hex }],
    ['standard', standard, standard.headers],
    ['gitlab', standard, standard.headers],
  ];
  for (const [provider, example, headers] of examples) {
    assert.equal(verdict(provider, example, headers).type, 'valid', provider);
    const wrong = [
      verdict(provider, { ...example, body: `${example.body}\n` }, headers),
      verdict(provider, { ...example, secret: `${example.secret}BBBB` }, headers),
      ...Object.entries(headers).flatMap(([name, value]) =>
        ['', value.slice(0, -1), `${value}0`].map((other) =>
          verdict(provider, example, { ...headers, [name]: other }),
        ),
      ),
    ];
    assert.deepEqual(new Set(wrong.map(({ type }) => type)), new Set(['invalid']), provider);
  }
  assert.equal(verdict('github', github, { 'x-gitlab-token': github.secret }).type, 'invalid');
});

test('Standard Webhooks verification accepts multiple signatures, but not stale or future timestamps', () => {
  const right = standard.headers['webhook-signature'];
  const old = `v1,${'A'.repeat(43)}=`;
  const withList = (list: string) =>
    verdict('standard', standard, { ...standard.headers, 'webhook-signature': list }).type;
  assert.equal(withList(`${old} v1a,other ${right}`), 'valid');
  assert.equal(withList(`${old} ${right.replace('v1', 'v2')}`), 'invalid');
  for (const sign of [1, -1]) {
    const at = (ms: number) =>
      verdict('standard', standard, standard.headers, signedAtMs + sign * ms).type;
    assert.deepEqual([at(DELIVERY_AGE_MS_MAX), at(DELIVERY_AGE_MS_MAX + 1)], ['valid', 'expired']);
  }
});

test('a GitLab webhook token must equal the secret, and an empty secret never matches', () => {
  const token = (given: string, secret = 'tökén') =>
    verdict(
      'gitlab',
      { secret, body: '' },
      { 'x-gitlab-token': Buffer.from(given).toString('latin1') },
    ).type;
  assert.deepEqual(
    [token('tökén'), token('töké'), token(''), token('', '')],
    ['valid', 'invalid', 'invalid', 'invalid'],
  );
});

test('webhook deduplication ignores an unsigned delivery ID', () => {
  const sent = (id: string) =>
    verdict('gitea', github, { 'x-gitea-signature': github.hex, 'x-gitea-delivery': id });
  assert.deepEqual(sent('1'), sent('2'));
  const gitlab = (key: string) =>
    verdict('gitlab', github, { 'x-gitlab-token': github.secret, 'idempotency-key': key });
  assert.deepEqual(gitlab('1'), gitlab('1'));
  assert.notDeepEqual(gitlab('1'), gitlab('2'));
});

test('Gitea signatures cover the decoded form payload, but GitHub signatures do not', () => {
  const form = { ...github, body: 'payload=Hello%2C+World%21' };
  const headers = {
    'content-type': 'application/x-www-form-urlencoded',
    'x-gitea-signature': github.hex,
    'x-hub-signature-256': `sha256=${github.hex}`,
  };
  assert.equal(verdict('gitea', form, headers).type, 'valid');
  assert.equal(verdict('github', form, headers).type, 'invalid');
});

const skip = spawnSync('openssl', ['version']).status !== 0 && 'openssl is not installed';

test('verifies an OpenSSL signature of a non-UTF-8 webhook body [full]', { skip }, () => {
  const body = Buffer.from(Array.from({ length: 256 }, (_, byte) => 255 - byte));
  const secret = 'sécret';
  const hex = execFileSync('openssl', ['dgst', '-sha256', '-binary', '-hmac', secret], {
    input: body,
  }).toString('hex');
  const headers = { 'x-hub-signature-256': `sha256=${hex}` };
  assert.equal(verdict('github', { secret, body }, headers).type, 'valid');
});
