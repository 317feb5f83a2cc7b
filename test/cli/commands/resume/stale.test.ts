/** Tests how a rerun reports the results that it reuses from a resumed run. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Client } from '../../../../src/client/client.ts';
import { warnOfStaleResults } from '../../../../src/cli/commands/resume/stale.ts';
import type { CliIo } from '../../../../src/cli/io.ts';
import { module, spec } from '../../../core/cell/support/cells.ts';

test('a rerun warns about a changed setting only for reused modules', async () => {
  const ignored = [{ kind: 'setting', name: 'requires.memory', modules: [0, 1] }];
  const stale = { oldSource: [], oldParams: [], params: [], ignored };
  const stored = { ...spec([module('a'), module('b')]), resumes: { modules: [], stale } };
  const moduleList = [
    { name: 'a', phase: 'cached', items: null },
    { name: 'b', phase: 'ready', items: null },
  ];
  const call = (path: string) => Promise.resolve(path.endsWith('/spec') ? stored : { moduleList });
  const written: string[] = [];
  const io = { stderr: { write: (text: string) => written.push(text) } };
  await warnOfStaleResults(io as unknown as CliIo, { call } as unknown as Client, 'abcd');
  assert.match(written.join(''), /^warning: `requires.memory` has changed .*: a\. Add `--module/);
});
