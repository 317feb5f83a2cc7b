import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodejsChecks } from '../../../src/cli/doctor/nodejs-check.ts';
import { jsonParseBug } from '../../../src/start/json-parse-bug.ts';

/** Parses as Node.js 24.21 does: an escaped key becomes the backslash that was read in its place. */
function buggyParse(): (text: string) => unknown {
  let hasReadBackslash = false;
  return (text) => {
    const read = hasReadBackslash ? text.replace(String.raw`"\n"`, String.raw`"\\"`) : text;
    hasReadBackslash ||= text.includes(String.raw`"\\"`);
    return JSON.parse(read);
  };
}

test('the probe finds the bug in JSON.parse by trying it', () => {
  assert.match(jsonParseBug(buggyParse()), /has a bug in JSON\.parse/);
  assert.equal(jsonParseBug() !== '', process.versions.node.startsWith('24.21.'));
});

test('doctor warns about each node with the bug, or else about its own Node.js', () => {
  const onNode = { nodeId: 'id', name: 'tower', code: 'nodejs-bug', text: 'a bug', forMs: 0 };
  const found = (...args: Parameters<typeof nodejsChecks>) =>
    nodejsChecks(...args).map(({ status, detail }) => `${status} ${detail}`);
  assert.deepEqual(found([onNode], ''), ['warn tower: a bug']);
  assert.deepEqual(found(undefined, 'a bug here'), ['warn a bug here']);
  assert.deepEqual(found([{ ...onNode, code: 'disk-full' }], ''), []);
});
