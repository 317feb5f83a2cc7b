/** Tests how a log is divided into steps, and which step opens. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { LogEventJson } from '../../../src/http/views/events.ts';
import { outlineOf, sectionToOpen } from '../../../src/web/logs/log-outline.ts';

const execution = (fence: number): LogEventJson => ({
  type: 'execution',
  fence,
  attempt: fence,
  node: 'n1',
  nodeId: '',
  running: false,
});
const step = (
  number: number,
  offset: number,
  name: string,
  result?: 'success' | 'failure' | 'skipped',
): LogEventJson => ({
  type: 'step',
  fence: 2,
  attempt: 2,
  number,
  offset,
  at: '',
  name,
  ...(result && { result }),
});

const { sections } = outlineOf([
  execution(1),
  execution(2),
  step(0, 5, 'build'),
  step(1, 9, 'build', 'success'),
  step(2, 9, 'test'),
  step(2, 9, 'test'),
  step(3, 100, 'test', 'failure'),
  step(4, 100, 'publish', 'skipped'),
  step(5, 120, 'clean'),
]);

test("the log viewer's sections cover the output of all attempts without duplicates", () => {
  assert.deepEqual(
    sections.map(({ name, from, to, end }) => [name, from, to, end?.result]),
    [
      ['Output', '1.0', '2.0', undefined],
      ['build', '2.0', '2.9', 'success'],
      ['test', '2.9', '2.120', 'failure'],
      ['publish', undefined, undefined, 'skipped'],
      ['clean', '2.120', undefined, undefined],
    ],
  );
  assert.equal(sections[1]!.note, 'Attempt 1 failed; restarted on n1');
  assert.deepEqual(outlineOf([execution(1)]).sections, []);
});

test('the log viewer opens at the linked line, or else at the failed step, or else at the last step', () => {
  assert.equal(sectionToOpen(sections, '2.8', 'test')?.name, 'build');
  assert.equal(sectionToOpen(sections, '2.10', undefined)?.name, 'test');
  assert.equal(sectionToOpen(sections, '', 'test')?.name, 'test');
  assert.equal(sectionToOpen(sections, '', undefined)?.name, 'clean');
});
