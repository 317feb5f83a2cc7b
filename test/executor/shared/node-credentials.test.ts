/** The credentials in the node's environment stay out of logs, and change nothing else. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { withNodeSecrets } from '../../../src/executor/node/variable-secrets.ts';
import type { ModuleUser } from '../../../src/executor/shared/confinement.ts';
import { environmentOfUser } from '../../../src/executor/shared/environment.ts';
import { credentialsIn, isCredential } from '../../../src/executor/shared/node-credentials.ts';
import { bench, bundled, command, registered, steps } from '../harness.ts';

const VALUE = 'npm_4fJ9x2LqT7vB';

test('recognises a credential by the end of its name and its length', () => {
  const names = 'NPM_TOKEN PGPASSWORD AWS_SECRET_ACCESS_KEY npm_config__authToken MYSQL_PWD';
  for (const name of `${names} OTEL_EXPORTER_OTLP_HEADERS`.split(' '))
    assert.ok(isCredential(name, '123456'), name);
  for (const name of 'PWD OLDPWD MAX_TOKENS TOKEN_FILE SSH_PUBLIC_KEY MONKEY GIT_ASKPASS'.split(
    ' ',
  ))
    assert.ok(!isCredential(name, '123456'), name);
  assert.ok(!isCredential('USE_TOKEN', 'false'));
});

test('the path of an existing file is no credential, but a value that only looks like one is', () => {
  const user = { name: 'builder', home: '/home/builder' } as ModuleUser;
  const given = { GIT_SSL_KEY: import.meta.filename, AWS_SECRET_ACCESS_KEY: '/K7MDENG/bPxRfiCY' };
  assert.deepEqual(
    credentialsIn(given).map(({ name }) => name),
    ['AWS_SECRET_ACCESS_KEY'],
  );
  assert.equal(environmentOfUser(given, user)['GIT_SSL_KEY'], import.meta.filename);
});

test("the node's credentials are inherited and masked, and fail no output", async (t) => {
  process.env['MADE_UP_TOKEN'] = VALUE;
  t.after(() => delete process.env['MADE_UP_TOKEN']);
  const source = `export const show = () => { console.log('is', process.env.MADE_UP_TOKEN); return process.env.MADE_UP_TOKEN; };
    export const fail = () => { throw new Error('is ' + process.env.MADE_UP_TOKEN); };`;
  const { run } = bench(t, {
    registered: { inNode: ({ log }) => log('is', process.env['MADE_UP_TOKEN']) },
  });
  const echo = 'echo is $MADE_UP_TOKEN';
  for (const execution of [command(echo), steps([{ command: echo }]), registered('inNode')])
    assert.match((await run(execution)).tail, /^is \*\*\*$/m);
  const shown = await run(bundled(source, 'show'));
  assert.deepEqual([shown.error, shown.tail, shown.values], [null, 'is ***\n', { value: VALUE }]);
  // The supervisor's modules still inherit it.
  delete process.env['MADE_UP_TOKEN'];
  const failed = await run(bundled(source, 'fail'));
  assert.match(failed.error!.message, /^Error: is \*\*\*/);
  assert.ok(!JSON.stringify(failed).includes(VALUE));
});

test('masks the login of a URL in any variable, and nothing else of it', async (t) => {
  const given = {
    MADE_UP_PROXY: 'http://ada:p%40ssword@proxy.example:3128',
    MADE_UP_STORES: 'postgres://postgres:postgres@db/shop,redis://:hunter22@cache',
    MADE_UP_LINKS:
      'ssh://git@forge:2222/a https://host:8443/?to=ada@example.org docker://alpine:3.19@sha256:ab',
  };
  Object.assign(process.env, given);
  t.after(() => Object.keys(given).forEach((name) => delete process.env[name]));
  const variables = Object.keys(given).map((name) => `"$${name}"`);
  const header = `Basic ${Buffer.from('ada:p@ssword').toString('base64')}`;
  const { tail } = await bench(t).run(
    command(`printf '%s\\n' ${variables.join(' ')}; echo ${header} postgres`),
  );
  assert.deepEqual(tail.trimEnd().split('\n'), [
    'http://***@proxy.example:3128',
    'postgres://***@db/shop,redis://***@cache',
    given.MADE_UP_LINKS,
    'Basic *** postgres',
  ]);
  const user = { name: 'builder', home: '/home/builder' } as ModuleUser;
  assert.equal(environmentOfUser(given, user)['MADE_UP_PROXY'], given.MADE_UP_PROXY);
});

test('a module user gets a credential only through secrets', (t) => {
  const user = { name: 'builder', home: '/home/builder' } as ModuleUser;
  const env = environmentOfUser({ NPM_TOKEN: VALUE, JAVA_HOME: '/opt/java' }, user);
  assert.deepEqual([env['NPM_TOKEN'], env['JAVA_HOME']], [undefined, '/opt/java']);

  process.env['MADE_UP_TOKEN'] = VALUE;
  t.after(() => delete process.env['MADE_UP_TOKEN']);
  const listing = command('true', { spec: { variableSecrets: ['MADE_UP_TOKEN'] } });
  assert.deepEqual(withNodeSecrets(listing, user).secrets, [
    { name: 'MADE_UP_TOKEN', value: VALUE },
  ]);
});
