import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import test from 'node:test';
import { newsPrinter } from '../../../../src/cli/commands/exec/watch.ts';
import { processIo } from '../../../../src/cli/io.ts';
import { TerminalOutput } from '../../../../src/terminal/output.ts';

test('a batch says only once that items wait for their upload, but names every other wait', () => {
  const errors = new PassThrough();
  const io = { ...processIo(false), stderr: new TerminalOutput(errors) };
  const show = newsPrinter(io, { isLocal: false, hasPackages: false, onEnded: () => undefined });
  for (const [at, code] of ['inputs', 'inputs', 'closed', 'inputs', 'closed'].entries()) {
    const reason = { text: code, key: String(at), codes: [code] };
    show({ type: 'stalled', reason, isLasting: true, hasTimedOut: false });
  }
  assert.deepEqual(String(errors.read()).match(/(?<=waiting: ).*/g), [
    'inputs',
    'closed',
    'closed',
  ]);
});
