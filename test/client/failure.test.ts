import assert from 'node:assert/strict';
import test from 'node:test';
import { classifyFailure, type FailureKind } from '../../src/client/retry/failure.ts';
import { nextStep, type NextStep, type Route } from '../../src/client/retry/next-step.ts';
import { SkeinError, type ErrorCode } from '../../src/errors.ts';

const fromNode = (code: ErrorCode, facts = {}): SkeinError =>
  new SkeinError(code, '', { isFromNode: true, ...facts });
const fromNetwork = (facts = {}): SkeinError =>
  new SkeinError('API_UNREACHABLE', '', { reason: 'a reason', ...facts });

const read: Route = { method: 'GET', path: '/api/v1/runs/abcd' };
const write: Route = { method: 'POST', path: '/api/v1/runs', hasRequestKey: true };
const forOneNode: Route = { method: 'POST', path: '/api/v1/node:stop', oneNode: true };
const tooLarge = new SkeinError('REQUEST_TOO_LARGE', '', { reason: '413' });
const overRate = fromNode('LIMIT_EXCEEDED', { rate: { perMinute: 1, delayMs: 1 } });

/** The steps are those of a read, a write and a request for one node, among several named nodes. */
const TABLE: Readonly<
  Record<string, [unknown, FailureKind, `${NextStep} ${NextStep} ${NextStep}`]>
> = {
  'a refused connection': [fromNetwork(), 'unsent', 'next next next'],
  "a proxy's 413": [tooLarge, 'unsent', 'next next next'],
  "a dropped connection or a proxy's 502": [
    fromNetwork({ answered: true }),
    'unknown',
    'next next pin',
  ],
  'a timeout': [fromNetwork({ mayBeDelivered: true }), 'unknown', 'next next pin'],
  'no quorum, unrecorded': [
    fromNode('NO_QUORUM', { unrecorded: true }),
    'refused',
    'next next stop',
  ],
  'no quorum': [fromNode('NO_QUORUM'), 'unknown', 'next pin pin'],
  'no leader': [fromNode('NO_LEADER'), 'unknown', 'next pin pin'],
  'a node that is stopping': [fromNode('NODE_STOPPING'), 'unknown', 'next next pin'],
  'an older node': [fromNode('VERSION_MISMATCH'), 'refused', 'next next stop'],
  'a busy node': [fromNode('LIMIT_EXCEEDED', { retryable: true }), 'refused', 'stop stop stop'],
  "a token's rate": [overRate, 'refused', 'stop stop stop'],
  'an unknown run': [fromNode('RUN_NOT_FOUND'), 'final', 'minority minority minority'],
  'an unknown file': [fromNode('BLOB_NOT_FOUND'), 'final', 'minority stop stop'],
  "a node's own 502": [fromNode('SOURCE_FETCH_FAILED', { status: 502 }), 'final', 'stop stop stop'],
  'a bug': [new TypeError(), 'final', 'stop stop stop'],
};

for (const [name, [error, kind, steps]] of Object.entries(TABLE))
  test(`classifies ${name} as ${kind}`, () => {
    assert.equal(classifyFailure(error), kind);
    const taken = [read, write, forOneNode].map((route) => nextStep(error, route, true));
    assert.equal(taken.join(' '), steps);
  });

test("a local node's answer does not lead to another, which may be in a different cluster", () => {
  for (const code of ['NO_LEADER', 'NODE_STOPPING', 'RUN_NOT_FOUND'] as const)
    assert.equal(nextStep(fromNode(code), read, false), 'stop');
});

test('only the majority decides whether a file must be uploaded', () => {
  const route = { method: 'GET', path: '/api/v1/blobs/bafk' };
  assert.equal(nextStep(fromNode('BLOB_NOT_FOUND'), route, true), 'stop');
});
