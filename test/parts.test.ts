/** CI runs the full tier in parts. These tests catch the mistakes that would leave a test or a part out. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import test from 'node:test';
import { parse } from 'yaml';
import { endToEndFiles, nameOf } from './support/files.ts';
import { parseLane } from './support/lanes.ts';
import { filesOfParts, parseParts, partOf, PARTS, PREFIXES } from './support/parts.ts';
import { planTier } from './support/plan.ts';

const files = [...globSync('test/**/*.test.ts').map(nameOf), ...endToEndFiles('full')];
const nightlyParts = PARTS.filter((part) => part !== 'gate');

test('the longest prefix decides the part of a file, and the default is the gate', () => {
  const names = ['hosts/join.e2e.ts', 'hosts/vm/isolation.e2e.ts', 'new/feature.test.ts'];
  assert.deepEqual(
    names.map((name) => partOf(`test/${name}`)),
    ['hosts', 'vm', 'gate'],
  );
});

test('each test file runs in exactly one part', () => {
  const selected = PARTS.flatMap((part) => filesOfParts(files, [part]));
  assert.deepEqual(selected.toSorted(), files.toSorted());
  assert.deepEqual(filesOfParts(files, []), files);
});

test('every prefix selects a file, so that no test leaves its part by being renamed or grouped', () => {
  const unused = PARTS.flatMap((part) => {
    const own = filesOfParts(files, [part]);
    return PREFIXES[part].filter(
      (prefix) => !own.some((file) => file.startsWith(`test/${prefix}`)),
    );
  });
  assert.deepEqual(unused, []);
});

test('every step that runs tests is given the selected parts', () => {
  const { background, stages } = planTier({
    tier: 'full',
    names: ['unit', 'e2e'],
    parts: ['vm', 'web'],
    checks: [],
    shard: parseLane('--shard'),
  });
  const steps = [...background, ...stages.flat()];
  assert.ok(steps.length > 1);
  for (const { command } of steps) assert.match(command.join(' '), / --part vm --part web /);
});

test('rejects a part that does not exist', () => {
  assert.throws(() => parseParts(['vm', 'wm']), /--part wm: expected one of gate, /);
});

test('.ci/run knows every part', () => {
  const [, names = ''] = /^all_parts=\((.*)\)$/m.exec(readFileSync('.ci/run', 'utf8')) ?? [];
  assert.deepEqual(names.split(' '), PARTS);
});

test('the nightly workflow runs every part', () => {
  const { jobs } = parse(readFileSync('.github/workflows/all-parts.yml', 'utf8')) as {
    jobs: { parts: { strategy: { matrix: { part: string[] } } } };
  };
  assert.deepEqual(jobs.parts.strategy.matrix.part, nightlyParts);
});

test('CONTRIBUTING says when to run each part', () => {
  const cells = readFileSync('CONTRIBUTING.md', 'utf8').match(/^\| `[^|]*/gm) ?? [];
  assert.deepEqual(cells.join(' ').match(/[a-z-]+/g), [...nightlyParts, 'soak']);
});
