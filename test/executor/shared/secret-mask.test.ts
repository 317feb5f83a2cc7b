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

test('masks a secret in every part of a URL [both]', () => {
  const edge = fc.string({
    unit: fc.constantFrom(...'+/=@:?#%&\'"`{}|^[]\\ ;é'.split('')),
    maxLength: 4,
  });
  const property = fc.property(edge, edge, edge, (first, second, third) => {
    const secret = `Alpha${first}Bravo${second}Charlie${third}Delta`;
    for (const base of ['https://host/', 'postgres://host/']) {
      const urls = ['', '?key=', '#'].map((start) => new URL(base + start + secret));
      for (const part of ['username', 'password', 'pathname', 'search', 'hash'] as const)
        urls.push(Object.assign(new URL(base), { [part]: secret }));
      for (const { href } of urls)
        assert.doesNotMatch(masked([secret], href), /Alpha|Bravo|Charlie|Delta/);
    }
  });
  fc.assert(property, { numRuns: byTier(20, 300), seed: 1 });
  assert.equal(masked(['longer-part/../a'], 'https://host/a'), 'https://host/a');
});

test('does not mask the word that a secret would become as a host name', () => {
  for (const [secret, word] of [
    ['Billing', 'billing_2026'],
    ['@support', 'support'],
    ['database:80', 'database'],
    ['Reports/', 'reports/'],
    ['2130706433', '127.0.0.1'],
  ] as const)
    assert.equal(masked([secret], `${word} ${secret}`), `${word} ***`);
});

test('masks a secret that is a whole URL, or all of one but its scheme', () => {
  const whole = 'postgres://user:p^ss@db.example.org/shop';
  assert.equal(masked([whole], new URL(whole).href), '***');
  for (const secret of ['user:p^ss@host', 'user:p^ss@Host:80', 'Hooks.example.org/t0ken'])
    for (const scheme of ['http://', 'postgres://'])
      assert.match(masked([secret], new URL(scheme + secret).href), /^\w+:\/\/\*{3}\/?$/);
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

const awkward = [
  "Xk3'vR9mQ2pLw8",
  "'Xk3''vR9mQ2pLw8'",
  'Xk3 "$x`y\\vR9mQ2pLw8!',
  'Xk3\tvR9mQ2pLw8',
  "Xk3ö'\nvR9mQ2pLw8",
  'Xk3övR9mQ2pLw8',
  'Xk3vR9mQ2pLw8$',
  '$$Xk3vR9mQ2pLw8',
  "Xk3vR9mQ2pLw8'$",
];
const quotingScripts = [
  'set -x; true --password="$S"',
  'export -p | grep -A1 Xk3',
  'set | grep -A1 "^S="',
  'printf "%q\\n" "$S"',
  'once=$(printf %q "$S"); set -x; true "ssh host $once"',
];

for (const shell of ['bash', 'dash', 'zsh'])
  test(
    `masks secrets however ${shell} quotes them [full]`,
    { skip: spawnSync(shell, ['-c', '']).status !== 0 && `${shell} is not installed` },
    () => {
      for (const S of awkward)
        for (const LC_ALL of shell === 'zsh' ? ['C.UTF-8'] : ['C', 'C.UTF-8']) {
          const script = `exec 2>&1\n${quotingScripts.map((line) => `(${line})`).join('\n')}`;
          const env = { PATH: process.env['PATH'], LC_ALL, S };
          // Bash reads `.bashrc` if its input is a socket.
          const { stdout } = spawnSync(shell, ['-c', script], { env, stdio: ['ignore'] });
          assert.match(stdout.toString(), /vR9mQ2pLw8/);
          const whole = masked([S], stdout);
          assert.doesNotMatch(whole, /vR9mQ2pLw8/, JSON.stringify({ S, LC_ALL }));
          assert.equal(masked([S], ...Array.from(stdout, (byte) => Uint8Array.of(byte))), whole);
        }
    },
  );

test('masks a secret with colour codes or a link inside, regardless of chunking', () => {
  const outputs = [
    'a hun\u001b[01;31m\u001b[Kte\u001b[m\u001b[Kr2 b',
    'a hun\u001b[m\u000fter2 b',
    'a hun\u001b]8;;http://x/\u001b\\te\u001b(Br2 b',
    `a ${'hunter2'.split('').join('\u001b[m\u001b[K\u001b[01;31m\u001b[K')} b`,
  ];
  for (const output of outputs) {
    assert.equal(masked(['hunter2'], output), 'a *** b');
    assert.equal(masked(['hunter2'], ...output.split('')), 'a *** b');
  }
  const harmless = '\u001b[31mhunt\u001b[m it\u001b[';
  assert.equal(masked(['hunter2'], ...harmless.split('')), harmless);
});

test('masks a secret whose only escaped characters are at its ends, regardless of chunking', () => {
  for (const [secret, output, expected] of [
    ['Passw0rd$', 'S="Passw0rd\\$"', 'S="***"'],
    ['Passw0rd$', 'Passw0rd\\\\\\$', '***\\\\$'],
    ['$$Passw0rd', 'S="\\$\\$Passw0rd"', 'S="***"'],
    ['ab$cd', 'S="ab\\$cd"', 'S="***"'],
  ] as const) {
    assert.equal(masked([secret], output), expected);
    assert.equal(masked([secret], ...output.split('')), expected);
  }
});

test('masks an encoded secret inside an escape sequence', () => {
  const output = `\u001b]8;;http://x/?token=${btoa('swordfish')}\u0007link`;
  for (const chunks of [[output], output.split('')])
    assert.equal(masked(['swordfish'], ...chunks), '\u001b]8;;http://x/?token=***\u0007link');
});

test('text that only lacks the quotes of a secret is not that secret', () => {
  assert.equal(masked(['"production"'], 'in production'), 'in production');
});

test('endless quotes or colour codes after the beginning of a secret are not held back', () => {
  for (const filler of ["'", '\u001b[m']) {
    const stream = new SecretMask(secrets).stream();
    const output = Buffer.from(`p@${filler.repeat(10_000)}`);
    assert.equal(stream.write(output).length, output.length);
  }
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
  assert.match(tail, /^\*\*\*\nError: \*\*\*\n {4}at leak \(\w+\.mjs:\d+:\d+\)\n$/);
  assert.match(error!.message, /^Error: \*\*\*\n/);
  assert.deepEqual((await run(bundled(source, 'look'))).values, { kept: 'nothing' });
  assert.equal((await run(registered('say', given))).tail, '***\n');
});

test('masks a long secret as a host name, but finds no secret in the same word', () => {
  const url = new URL('https://Xk29FjqLm83hZp7w.hooks.example.org/').href;
  assert.equal(masked(['Xk29FjqLm83hZp7w'], url), 'https://***.hooks.example.org/');
  const mask = new SecretMask([{ name: 'USER', value: 'Administrator' }]);
  for (const text of ['https://administrator/', 'administrator.example.org', 'an Administrator'])
    assert.equal(mask.nameIn(text), 'USER', text);
  assert.equal(mask.nameIn('ask your administrator.'), undefined);
});
