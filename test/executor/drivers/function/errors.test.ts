/** Goal: a function's errors reach the user without secrets, and fail no other call. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { warningIn } from '../../../../src/core/cell/spec/sentences.ts';
import { plainValue } from '../../../../src/core/lib/values/output-values.ts';
import { decodeError, ERROR_OUTPUT } from '../../../../src/executor/shared/error-value.ts';
import { bench, bundled, until } from '../../harness.ts';

const SECRET = `it's "a" \\ s3cr3t-t0ken`;
const STEPS = `
  import { once } from 'node:events';
  import { runInThisContext } from 'node:vm';
  const secret = ${JSON.stringify(SECRET)};
  const parse = runInThisContext('(function parse(n) { if (n === 0) throw new Error("bad token"); parse(n - 1); })', '/node_modules/parser/index.js');
  export const deep = () => parse(30);
  let open, isOpen = false, port;
  const save = async (ready) => { await ready; throw new Error('locked ' + secret); };
  export const atOnce = async () => { Promise.reject(new Error('locked')); return process.pid; };
  export const later = () => void save(new Promise((resolve) => (open = resolve)));
  export const whenIdle = () => { save(once(process, 'SIGHUP')); return process.pid; };
  export const timer = () => { isOpen = false; const poll = setInterval(() => { if (!isOpen) return; clearInterval(poll); throw new Error('tick'); }, 1); };
  export const innocent = async ({ params }) => { isOpen = true; open(); await once(process, params.event); return process.pid; };
  export const connect = () => { const { port1, port2 } = new MessageChannel(); port = port1; port2.on('message', () => open()); };
  export const query = () => new Promise(() => { open = () => { throw new Error('bad row'); }; port.postMessage(1); });
  export function task() { throw new TypeError('as ' + secret, { cause: Object.assign(new Error('inner'), { status: 404, sent: { [secret]: secret }, body: Buffer.from(secret) }) }); }
  task[Symbol.for('skein.reportsError')] = true;
  export const long = () => void Promise.reject(new Error(secret.repeat(200)));
  export function request() { const config = { headers: { Authorization: 'Bearer short-lived' } }; throw new AggregateError([Object.assign(new Error('refused', { cause: { errno: -111, config } }), { name: 'HttpError', status: 502, config, response: { config }, page: 'long-page'.repeat(99) })], 'all failed'); }
  request[Symbol.for('skein.reportsError')] = true;
  export const leaky = () => { save(); return secret; };
`;

test('errors of functions in a warm process', async (t) => {
  const { run, notes } = bench(t);
  const secrets = [{ name: 'TOKEN', value: SECRET }];
  const call = (name: string, event = '') =>
    run(bundled(STEPS, name, { spec: { name }, params: { event }, secrets }));

  await t.test("the summary has the user's line below many frames of a package", async () => {
    assert.match((await call('deep')).error!.message, /^Error: bad token\n.*deep \(\w+\.mjs:6:/s);
  });

  await t.test('a marked function reports its error as a value, with secrets masked', async () => {
    const outcome = await call('task');
    const error = decodeError(plainValue(outcome.values[ERROR_OUTPUT]));
    assert.ok(error instanceof TypeError);
    assert.equal(error.message, 'as ***');
    assert.match(error.stack!, /task \(\w+\.mjs:16:/);
    assert.partialDeepStrictEqual({ ...error.cause! }, { status: 404, sent: { '***': '***' } });
    assert.doesNotMatch(error.stack!, /node:|host/);
    assert.match(outcome.tail, /status: 404/);
    assert.doesNotMatch(JSON.stringify(outcome), /s3cr3t|73 33 63|115, ?51/);
  });

  await t.test('an error shows its members, causes and scalars, but no request', async () => {
    const outcome = await call('request');
    assert.match(
      outcome.tail,
      /^AggregateError: all failed\n.*HttpError: refused\n +at .*status: 502.*errno: -111/s,
    );
    assert.doesNotMatch(outcome.tail, /long-page/);
    const { errors } = decodeError(plainValue(outcome.values[ERROR_OUTPUT])) as AggregateError;
    assert.partialDeepStrictEqual({ ...errors[0] }, { status: 502 });
    assert.doesNotMatch(
      JSON.stringify([outcome, plainValue(outcome.values[ERROR_OUTPUT])]),
      /lived/,
    );
  });

  await t.test('a rejection after the return is a warning, and keeps the process', async () => {
    const first = await call('atOnce');
    assert.match(warningIn(first.remark!)!, /after the function.*locked at .*atOnce/);
    assert.match(first.tail, /Error: locked\n/);
    await call('later');
    const other = await call('innocent', 'unhandledRejection');
    assert.deepEqual([other.error, other.values], [null, first.values]);
    assert.match(warningIn(other.remark!)!, /after module later .*locked \*\*\*/);
  });

  await t.test('a warning shows no part of a secret, even if the call then fails', async () => {
    const outcome = await call('leaky');
    assert.equal(outcome.error!.code, 'MODULE_OUTPUT');
    assert.doesNotMatch(JSON.stringify(outcome), /s3cr3t/);
    assert.match((await call('long')).tail, /unhandled error .*: Error: \*\*\*\n/);
  });

  await t.test("a rejection between calls reaches the node's log and the next call", async () => {
    process.kill((await call('whenIdle')).values['value'] as number, 'SIGHUP');
    const expected = /module whenIdle of run r1-c0ffee .*locked \*\*\*/;
    assert.ok(await until(() => notes.some(({ message }) => expected.test(message))));
    const stranger = await run({ ...bundled(STEPS, 'connect', { secrets }), submitter: 'other' });
    assert.deepEqual([stranger.ok, stranger.remark, stranger.tail], [true, undefined, '']);
    assert.match((await call('connect')).remark!, expected);
  });

  await t.test('a callback that throws on a shared connection fails the waiting call', async () => {
    assert.match((await call('query')).error!.message, /^uncaught error: Error: bad row/);
  });

  await t.test('a timer that throws after the return fails no other call', async () => {
    await call('later');
    await call('innocent', 'unhandledRejection');
    await call('timer');
    const other = await call('innocent', 'uncaughtException');
    assert.match(other.remark!, /after module timer .*tick/);
    assert.notDeepEqual((await call('atOnce')).values, other.values);
  });
});

test('the log has the fields of an error that an import throws [full]', async (t) => {
  const source = 'throw Object.assign(new Error("no"), { port: 5432 })';
  assert.match((await bench(t).run(bundled(source, 'f'))).tail, /^Error: no\n.*port: 5432/s);
});
