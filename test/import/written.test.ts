/**
 * Tests that real-world workflow files become valid pipelines whose commands are valid shell
 * syntax.
 */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import test from 'node:test';
import { importPipeline, isRecorded } from '../../src/import/import-definition.ts';
import { failure } from '../pipeline/helpers.ts';
import { fixturePath, readFixture, skipWithout } from '../fixtures/find.ts';
import { importWritten, unreadable } from './written.ts';

const skip = skipWithout('ci-workflows', 'argo');

test('imports every fixture workflow [full]', { skip }, async (t) => {
  for (const folder of ['ci-workflows', 'argo']) {
    const names = readdirSync(fixturePath(folder));
    assert.ok(names.length > 0);
    for (const name of names)
      await t.test(name, async (context) => {
        const { yaml, folder: made } = await importWritten(
          context,
          readFixture(`${folder}/${name}`),
        );
        assert.deepEqual(await unreadable(yaml, made), []);
      });
  }
});

test("the importer detects a file's format from its content and rejects unknown formats", async () => {
  assert.equal(isRecorded('{"name": "x", "workflow": {}}'), true);
  assert.equal(isRecorded('{"apiVersion": "argoproj.io/v1alpha1"}'), false);
  assert.equal(isRecorded('jobs: {}'), false);
  for (const text of [
    'version: 2\nservices: {}\n',
    'just words',
    '',
    'jobs: {}',
    '- a\n',
    'jobs: { a: { run: ls } }',
  ])
    await failure(() => importPipeline(text, 'x.yml', () => undefined), 'PIPELINE_INVALID');
  const error = await failure(
    () => importPipeline('version: 2\nservices: {}\n', 'x.yml', () => undefined),
    'PIPELINE_INVALID',
  );
  assert.equal(
    error.message,
    'x.yml is not in a supported workflow format; its top-level keys are version, services',
  );
  assert.match(String(error.data['hint']), /GitHub Actions, GitLab CI and Argo/);
});

test('the importer accepts multi-document YAML and unindented multi-line strings', async (t) => {
  const { yaml, notes } = await importWritten(
    t,
    `kind: ConfigMap
---
apiVersion: argoproj.io/v1alpha1
kind: Workflow
spec:
  entrypoint: main
  templates:
    - name: main
      container:
        image: alpine
        command: [sh, -c]
        args: ["
    echo one &&
    echo two
  "]
        tty: true
`,
  );
  assert.match(yaml, /echo one && echo two/);
  assert.deepEqual(
    notes.map((note) => note.split(':')[0]).filter((note) => note?.includes('image') !== true),
    ['1 this YAML document was not imported', '16 `tty` of `container` is not supported'],
  );
});

test('explains why a file cannot be imported if all its jobs are in remote includes', async () => {
  const error = await failure(
    () => importPipeline('include: { project: a/b, file: c.yml }\n', 'x.yml', () => undefined),
    'PIPELINE_INVALID',
  );
  assert.equal(
    error.message,
    'x.yml has no jobs to import\nline 1: the include `a/b c.yml` is not in this repository',
  );
});
