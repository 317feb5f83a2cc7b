/** Tests the masking of secrets, alone and on real processes with real encoders. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import test from 'node:test';
import fc from 'fast-check';
import { SecretMask } from '../../../src/executor/shared/secret-mask.ts';
import { byTier } from '../../support/tiers.ts';
import { bench, bundled, command, registered, steps, until } from '../harness.ts';

const value = 'p@ss w/örd+"<hunter2>"?&';
const secrets = [{ name: 'TOKEN', value }];
const given = { secrets, env: { S: value } };

function masked(values: readonly string[], ...chunks: (string | Uint8Array)[]): string {
  const stream = new SecretMask(values.map((one) => ({ name: 'S', value: one }))).stream();
  const parts = chunks.map((chunk) => stream.write(Buffer.from(chunk)));
  return Buffer.concat([...parts, stream.end()]).toString();
}

test('secret masking replaces exactly the matching bytes, regardless of how the output is chunked [both]', () => {
  const word = (minLength: number, maxLength: number) =>
    fc.string({ unit: fc.constantFrom('a', 'b', '.'), minLength, maxLength });
  const property = fc.property(
    fc.array(word(1, 5), { minLength: 1, maxLength: 3 }),
    fc.array(word(0, 6)),
    (values, chunks) => {
      const text = chunks.join('');
      const hidden = text.split('');
      for (const one of values)
        for (let at = 0; at < text.length; at++)
          if (text.startsWith(one, at)) hidden.fill('*', at, at + one.length);
      assert.equal(masked(values, ...chunks), hidden.join('').replaceAll(/\*+/g, '***'));
    },
  );
  fc.assert(property, { numRuns: byTier(300, 20_000), seed: 1 });
});

test('secret masking buffers only output that could be the start of a secret', () => {
  const stream = new SecretMask(secrets).stream();
  const write = (text: string) => Buffer.from(stream.write(Buffer.from(text))).toString();
  assert.deepEqual(['...', 'a p@s', 't\n', 'c\n'].map(write), ['...', 'a ', 'p@st\n', 'c\n']);
});

test('masks base64-encoded secrets regardless of alignment, line wrapping and chunking', () => {
  const long = 'correct horse battery staple '.repeat(3);
  for (const lineBreak of ['\n', '\r\n'])
    for (let before = 0; before < 60; before++) {
      const encoded = Buffer.from(`${'\0'.repeat(before)}${long}\n`).toString('base64');
      const wrapped = Buffer.from(encoded.replaceAll(/.{76}/g, `$&${lineBreak}`));
      const whole = masked([long], wrapped);
      assert.match(whole, /^[A\r\n]*.?\s*\*\*\*\s*[\w=\r\n]{0,7}$/);
      assert.equal(masked([long], ...Array.from(wrapped, (byte) => Uint8Array.of(byte))), whole);
    }
});

test('masks a multi-line secret both whole and line by line, except for short lines', () => {
  const key = '{\n  "key": "swordfish"\n}';
  assert.equal(masked([key], `<${key}> { } "key": "swordfish"`), '<***> { } ***');
});

test('masks a truncated secret in a message', () => {
  const mask = new SecretMask(secrets);
  assert.equal(mask.message(`é: ${value.slice(0, 15)}…`), 'é: ***…');
});

const hasPython = spawnSync('python3', ['-V']).status === 0;

test(
  'masks secrets in the output of real encoding tools [full]',
  { skip: !hasPython && 'python3 is not installed' },
  async (t) => {
    const script = `
      echo "$S" | base64; printf 'user:%s' "$S" | base64; printf 'me:%s' "$S" | base64
      python3 -c 'import json, os, urllib.parse as u; s = os.environ["S"]; print(json.dumps(s), u.quote(s), u.quote_plus(s))'
      printf %s "$S" | head -c 5; sleep 0.1; printf %s "$S" | tail -c +6; printf ' p@'`;
    const { tail } = await bench(t).run(command(script, given));
    assert.match(tail, /^(?:\w{0,7}\*\*\*[\w=]{0,4}\n){3}"\*\*\*" \*\*\* \*\*\*\n\*\*\* p@$/);
  },
);

test('an output value that contains a secret fails the module, and is not stored', async (t) => {
  const { run } = bench(t);
  const script = 'printf "fine=1\\nurl=x:%s\\n" "$S" >> "$SKEIN_OUTPUT"';
  for (const ending of ['', '; exit 3']) {
    const { ok, values, error } = await run(command(script + ending, given));
    assert.deepEqual({ ok, values }, { ok: false, values: { fine: '1' } });
    assert.equal(error?.code, ending === '' ? 'MODULE_OUTPUT' : 'MODULE_EXIT');
    assert.match(error.message, /output url contains the secret TOKEN/);
  }
});

test("masks secrets in progress reports and in a failed step's last lines [full]", async (t) => {
  const { run, executor } = bench(t);
  const slow = command('echo "50% with $S" >> "$SKEIN_PROGRESS"; sleep 60', given);
  const ended = run(slow);
  assert.ok(await until(() => executor.progress(slow.fence) !== undefined));
  assert.equal(executor.progress(slow.fence)?.message, 'with ***');
  executor.cancel(slow.fence, 'now', 'MODULE_CANCELLED');
  await ended;
  assert.equal((await run(steps(['echo "$S"; exit 1'], given))).tail, '***\n');
});

test('masks secrets in function output, and reuses a process only for calls with the same secrets [full]', async (t) => {
  const source = `
    export function leak({ env }) { console.log(env.S); globalThis.kept = env.S; throw new Error(env.S); }
    export function look() { return { kept: globalThis.kept ?? 'nothing' }; }`;
  const { run } = bench(t, { registered: { say: ({ env, log }) => log(env['S']) } });
  const { tail, error } = await run(bundled(source, 'leak', given));
  assert.equal(tail, '***\n');
  assert.match(error!.message, /^Error: \*\*\*\n/);
  assert.deepEqual((await run(bundled(source, 'look'))).values, { kept: 'nothing' });
  assert.equal((await run(registered('say', given))).tail, '***\n');
});
