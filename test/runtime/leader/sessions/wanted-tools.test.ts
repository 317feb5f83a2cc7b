/** Goal: nodes are sent exactly the tools that unfinished runs require. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { SOURCE_TOOL } from '../../../../src/core/cell/spec/builtin-tools.ts';
import { WANTED_TOOLS_MAX } from '../../../../src/core/lib/wanted-tool.ts';
import { wantedTools } from '../../../../src/runtime/leader/sessions/wanted-tools.ts';
import { module, TestCell, type ModuleSketch } from '../../../core/cell/support/cells.ts';

const needing = (
  tools: Record<string, string>,
  more: ModuleSketch = {},
): ReturnType<typeof module> => module('a', [], { ...more, requires: { tools } });

test('a required tool is listed once, and is removed when its run ends', () => {
  const cell = new TestCell();
  const wanted = (): string[] =>
    wantedTools(cell.state).map(({ name, withVersion }) => (withVersion ? `${name} ?` : name));
  assert.deepEqual(wanted(), []);
  const first = cell.submit([needing({ gzip: '*', ffmpeg: '*', [SOURCE_TOOL]: '*' })]);
  cell.submit([needing({ ffmpeg: '>=6' })]);
  cell.submit([needing({ zstd: '*' }, { cache: true })]);
  assert.deepEqual(wanted(), ['gzip', 'ffmpeg ?', 'zstd ?']);
  cell.apply({ type: 'cancel', run: first, reason: '' });
  assert.deepEqual(wanted(), ['ffmpeg ?', 'zstd ?']);
});

test('the leader limits the list of required tools to the size that nodes accept', () => {
  const cell = new TestCell();
  const tools = Object.fromEntries(Array.from({ length: 50 }, (_, at) => [`tool-${at}`, '*']));
  cell.submit([needing(tools)]);
  cell.submit([
    needing({
      ...tools,
      ...Object.fromEntries(Object.keys(tools).map((name) => [`${name}b`, '*'])),
    }),
  ]);
  assert.equal(wantedTools(cell.state).length, WANTED_TOOLS_MAX);
});
