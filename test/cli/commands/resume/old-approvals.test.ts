/** A resume does not repeat approved work on the old approval, also during an upgrade. */
import assert from 'node:assert/strict';
import test, { type TestContext } from 'node:test';
import { FakeNode } from '../../../support/fake-node.ts';
import { TestBed, type CliResult } from '../../harness.ts';

const text = `name: release
modules:
  build: { run: echo built }
  gate: { needs: build, wait: { message: Deploy? } }
  deploy: { needs: gate, run: echo deployed }
  tidy: { needs: gate, if: always(), run: echo tidied }
  verify: { needs: deploy, run: echo verified }
`;
const edited = text.replace('deployed', 'edited');

type Resume = (stdin: string, ...flags: string[]) => Promise<CliResult>;

/** Creates a run in which only `verify` has failed. */
async function failedRun(t: TestContext, api: FakeNode): Promise<Resume> {
  const bed = new TestBed(t);
  await bed.serve(api);
  await bed.run(['run', '-', '--detach'], { stdin: text });
  for (const name of ['build', 'gate', 'deploy', 'tidy']) api.module('7f01', name, 'succeeded');
  api.module('7f01', 'verify', 'failed');
  api.finish('7f01', 'failed');
  return (stdin, ...flags) =>
    bed.run(['run', '-', '--detach', '--resume', '7f01', ...flags], { stdin });
}

test('a resume asks again only if approved work repeats', async (t) => {
  const api = new FakeNode();
  const resume = await failedRun(t, api);
  for (const [pipeline, flags, asksAgain] of [
    [edited, [], true],
    [edited, ['--rerun', 'deploy'], false],
    [edited, ['--reuse', 'deploy'], false],
    [text.replace('verified', 'edited'), [], false],
    [text.replace('tidied', 'edited'), [], false],
  ] as const) {
    const { code, stderr } = await resume(pipeline, ...flags);
    assert.equal(code, 0, stderr);
    const { modules, resumes } = api.submitted.at(-1)!;
    const reused = resumes!.modules.map(({ module }) => modules[module]!.name);
    assert.equal(reused.includes('gate'), !asksAgain, stderr);
    assert.equal(stderr.includes('deploy needs a new approval'), asksAgain, stderr);
  }
});

test('a resume keeps no result that a new answer can outdate', async (t) => {
  const pipeline = `name: release
modules:
  gate: { wait: approval }
  deploy: { needs: gate, run: echo deployed }
  plain: { needs: gate, run: echo plain }
  invoice: { needs: gate, effectful: true, run: 'echo \${{ needs.gate.outputs.by }}' }
  label: { needs: gate, run: 'echo \${{ needs.gate.outputs.comment }}' }
  pack: { needs: [gate, label], run: echo packed }
  scan: { needs: gate, wait: { event: scanned } }
  report: { needs: [gate, scan], run: echo reported }
  extra: { needs: gate, if: "needs.gate.outputs.comment == 'all'", run: echo extra }
  sum: { needs: [gate, extra], if: always(), run: echo summed }
  verify: { needs: deploy, run: echo verified }
`;
  const [api, bed] = [new FakeNode(), new TestBed(t)];
  await bed.serve(api);
  const first = await bed.run(['run', '-', '--detach'], { stdin: pipeline });
  assert.equal(first.code, 0, first.stderr);
  const phases: Record<string, 'skipped' | 'failed'> = { extra: 'skipped', verify: 'failed' };
  for (const { name } of api.submitted[0]!.modules)
    api.module('7f01', name, phases[name] ?? 'succeeded');
  api.finish('7f01', 'failed');
  const stdin = pipeline.replace('deployed', 'edited');
  const { code, stderr } = await bed.run(['run', '-', '--detach', '--resume', '7f01'], { stdin });
  assert.equal(code, 0, stderr);
  const { modules, resumes } = api.submitted.at(-1)!;
  const kept = resumes!.modules.filter(({ forced }) => forced);
  assert.deepEqual(kept.map(({ module }) => modules[module]!.name).sort(), ['invoice', 'plain']);
});
