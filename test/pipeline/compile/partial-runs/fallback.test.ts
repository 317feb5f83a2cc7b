/** `--only` and `--resume` keep working in a cluster of level 5. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import test from 'node:test';
import type { RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { needsNewer, unknownAt } from '../../../../src/core/cell/spec/versioned-fields.ts';
import { SkeinError } from '../../../../src/errors.ts';
import { sendWithFallback } from '../../../../src/pipeline/compile/partial-runs/fallback.ts';
import { compileRun } from '../../../../src/pipeline/library.ts';
import { load } from '../../helpers.ts';

const text = `modules:
  cached: { foreach: [a, b], cache: true, run: 'echo $SKEIN_ITEM_INDEX' }
  remote: { foreach: [a, b], worker: w, with: '\${{ item.index }}' }`;

function acceptAtLevel5(spec: RunSpec): Promise<RunSpec> {
  const feature = unknownAt(5, spec);
  return feature === undefined ? Promise.resolve(spec) : Promise.reject(needsNewer(feature));
}

async function submit(spec: RunSpec): Promise<RunSpec & { readonly warnings: string }> {
  const warnings: string[] = [];
  const sent = await sendWithFallback(spec, acceptAtLevel5, (one) => void warnings.push(one));
  return { ...sent, warnings: warnings.join('\n') };
}

test('item selection falls back to inlined indexes on an older cluster, with a warning', async () => {
  const only = ['cached[1]', 'remote[1]'];
  const { modules, warnings } = await submit(await compileRun(await load(text), {}, { only }));
  const { action, requires } = modules[0]!;
  assert.ok(action.type === 'run');
  const env = { PATH: process.env['PATH'], SKEIN_ITEM_INDEX: '0' };
  assert.equal(execFileSync('sh', ['-ec', action.command], { env, encoding: 'utf8' }), '1\n');
  assert.deepEqual(requires.tools, {});
  assert.match(JSON.stringify(modules[1]!.action), /fromJSON\('\[1\]'\)\[item.index\]/);
  assert.match(warnings, /^until every node is upgraded, .* of remote .*selected items$/);
});

test('on an older cluster, `--rerun` is rejected for a new run and causes a warning for a resumed run', async () => {
  const spec = await compileRun(await load(text), {}, { rerun: ['cached'] });
  await assert.rejects(submit(spec), { code: 'VERSION_MISMATCH' });
  const resumes = { run: 'earlier', modules: [], checkpoints: [{ module: 0, earlier: 0 }] };
  const { warnings } = await submit({ ...spec, resumes });
  assert.match(warnings, /`--rerun` does not execute.*\n.*checkpoints$/);
});

test('a resume is sent again without `repeated` to a node that does not know the field', async () => {
  const spec = await compileRun(await load(text));
  const resumes = { run: 'abcd', modules: [] };
  const acceptAtLevel6 = (sent: RunSpec): Promise<RunSpec> =>
    sent.resumes?.repeated === undefined
      ? Promise.resolve(sent)
      : Promise.reject(new SkeinError('REQUEST_INVALID', 'unknown field'));
  const current = { ...spec, resumes: { ...resumes, repeated: [] } };
  const sent = await sendWithFallback(current, acceptAtLevel6, assert.fail);
  assert.deepEqual(sent.resumes, resumes);
});
