/** A resume that loses `resumes.repeated` during an upgrade does not repeat approved work silently. */
import assert from 'node:assert/strict';
import test, { type TestContext } from 'node:test';
import type { RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { reducedTo } from '../../../../src/core/cell/spec/versioned-fields.ts';
import { SkeinError } from '../../../../src/errors.ts';
import { olderResumeWarnings } from '../../../../src/http/submissions/older-resume.ts';
import { encodedSpec } from '../../../../src/protocol/spec-codec.ts';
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
const REPEAT = /deploy succeeded in run 7f01, and can run again without a new approval/;

/** These pipelines repeat no success on the old approval. */
const harmless = [
  text.replace('verified', 'edited'),
  text.replace('tidied', 'edited'),
  edited.replace('built', 'edited'),
];

class OlderNode extends FakeNode {
  override submit(spec: RunSpec, options = {}): ReturnType<FakeNode['submit']> {
    if (spec.resumes?.repeated === undefined) return super.submit(spec, options);
    return Promise.reject(new SkeinError('REQUEST_INVALID', 'Unrecognized key: "repeated"'));
  }
}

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

test('through an older node, the command line refuses to repeat an edited, approved module', async (t) => {
  const api = new OlderNode();
  const resume = await failedRun(t, api);
  assert.match((await resume(edited)).stderr, REPEAT);
  assert.equal(api.submitted.length, 1);
  for (const option of ['--rerun', '--reuse'])
    assert.equal((await resume(edited, option, 'deploy')).code, 0);
  for (const pipeline of harmless) assert.equal((await resume(pipeline)).code, 0, pipeline);
  const keyed = await resume(edited, '--request-key', 'key');
  assert.equal(keyed.code, 0);
  assert.match(keyed.stderr, /warning: deploy succeeded .* Add `--reuse MODULE`/);
});

test('a node warns an older client whose resume repeats an approved module', async (t) => {
  const api = new FakeNode();
  const resume = await failedRun(t, api);
  assert.doesNotMatch((await resume(edited, '--rerun', 'deploy')).stderr, REPEAT);
  const older = reducedTo(6, api.submitted.at(-1)!);
  const answer = await api.submit(older);
  for (const form of [older, encodedSpec(older)])
    assert.match((await olderResumeWarnings(api, form, answer)).join(), REPEAT);
  assert.deepEqual(await olderResumeWarnings(api, older, { ...answer, duplicate: true }), []);
});
