/** Tests the warning about effectful modules that were cancelled while they ran. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Client } from '../../../../src/client/client.ts';
import { cancelledEffectsWarning } from '../../../../src/cli/commands/resume/cancelled-effects.ts';
import { Resumption } from '../../../../src/cli/commands/resume/resume.ts';
import { warnOfEffects } from '../../../../src/cli/commands/resume/rerun-effects.ts';
import type { CliIo } from '../../../../src/cli/io.ts';
import type { RunJson } from '../../../../src/http/views/runs.ts';
import { module, spec } from '../../../core/cell/support/cells.ts';
import { list, over } from '../../../core/cell/support/foreach-cells.ts';

const foreach = { ...over(list('a', 'b', 'c', 'd')).foreach!, failFast: true };
const pipeline = spec([
  { ...module('send', [], { effectful: true }), foreach },
  module('deploy', [], { effectful: true }),
  module('build'),
]);

function row(name: string, phase: string, attempt: number): object {
  return { name, item: null, items: null, phase, attempt };
}

function item(index: number, phase: string, attempt: number): object {
  return {
    ...row(`send[${index}]`, phase, attempt),
    item: { of: 'send', index, name: 'abcdefg'[index] },
  };
}

function finished(...moduleList: object[]): RunJson {
  return { runId: 'newer-id', shortId: 'newer', rerunOf: '', moduleList } as unknown as RunJson;
}

const failedFast = finished(
  { ...row('send', 'failed', 0), items: 4 },
  item(0, 'cancelled', 1),
  item(1, 'failed', 1),
  item(2, 'cancelled', 1),
  item(3, 'cancelled', 0),
);
const WARNING =
  /^warning: send \(a\), send \(c\) are effectful and were cancelled in run newer .*may already have happened.*new idempotency keys.*`fail-fast: false`/m;

/** Returns what a command prints if the run `rerun` continues from `failedFast`. */
async function stderrOf(command: (io: CliIo, client: Client) => Promise<unknown>): Promise<string> {
  const views = new Map<string, object>([
    ['rerun', { rerunOf: 'newer-id', moduleList: [] }],
    ['newer-id', failedFast],
  ]);
  const call = (path: string, { run }: { run: string }) =>
    Promise.resolve(path.endsWith('/spec') ? pipeline : views.get(run));
  const written: string[] = [];
  const io = { stderr: { write: (text: string) => written.push(text) } };
  await command(io as unknown as CliIo, { call } as unknown as Client);
  return written.join('');
}

test('a rerun warns about the started effects that were cancelled in the run it continues', async () => {
  assert.match(await stderrOf((io, client) => warnOfEffects(io, client, 'rerun')), WARNING);
});

test('a resume warns about the started effects that were cancelled', async () => {
  const printed = await stderrOf(async (io, client) => {
    const resumption = await Resumption.of(io, client, 'newer-id', { words: [] });
    await resumption.link(pipeline, '');
  });
  assert.match(printed, WARNING);
});

test('a cancelled module causes no warning unless it is effectful, has started and runs again', () => {
  const harmless = finished(row('deploy', 'cancelled', 0), row('build', 'cancelled', 1));
  assert.equal(cancelledEffectsWarning(harmless, pipeline, pipeline), undefined);
  assert.equal(cancelledEffectsWarning(failedFast, pipeline, spec([module('build')])), undefined);
});

test('the warning mentions fail-fast only for items', () => {
  const earlier = finished(row('deploy', 'cancelled', 1));
  assert.match(
    cancelledEffectsWarning(earlier, pipeline, pipeline)!,
    /^warning: deploy is effectful .* under a new idempotency key\.$/,
  );
});

test('the warning shortens a long list of cancelled items', () => {
  const earlier = finished(...Array.from({ length: 7 }, (_, at) => item(at, 'cancelled', 1)));
  assert.match(cancelledEffectsWarning(earlier, pipeline, pipeline)!, /send \(e\) and 2 more are/);
});
