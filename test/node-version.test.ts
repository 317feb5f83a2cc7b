import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeProblem } from '../src/node-version.ts';
import { refuseJsonParseBug } from '../src/start/json-parse-bug.ts';

/** Parses as Node.js 24.21 does: an escaped key becomes the backslash that was read in its place. */
function buggyParse(): (text: string) => unknown {
  let hasReadBackslash = false;
  return (text) => {
    const read = hasReadBackslash ? text.replace(String.raw`"\n"`, String.raw`"\\"`) : text;
    hasReadBackslash ||= text.includes(String.raw`"\\"`);
    return JSON.parse(read);
  };
}

test('a node refuses a Node.js whose JSON.parse has the bug', () => {
  assert.throws(() => refuseJsonParseBug(buggyParse()), /has a bug in JSON\.parse/);
  assert.doesNotThrow(() => refuseJsonParseBug());
});

test('Skein runs on Node.js 22.21, and from 24.5 on', () => {
  const versions = '20.20.2 22.9.0 22.20.9 22.21.0 23.11.1 24.4.1 24.5.0 24.24.0 25.0.0'.split(' ');
  assert.deepEqual(
    versions.filter((version) => nodeProblem(version) === ''),
    ['22.21.0', '24.5.0', '24.24.0', '25.0.0'],
  );
});
