/** The hints for failures that follow from the habits of other tools. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { missingFileHint } from '../../../src/pipeline/files/hints/missing-file.ts';
import { stopMessage } from '../../../src/executor/drivers/job.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { TestBed } from '../harness.ts';

const PIPELINE = `
name: app
modules:
  build: { run: make, outputs: { objects: "*.o", site: dist } }
  link: { needs: build, run: cat app.o }
  taker: { needs: build, inputs: { OBJECTS: "\${{ needs.build.outputs.objects }}" }, run: make }
`;
const spec = await compileRun(await loadPipeline({ text: PIPELINE, directory: null }), {});

function hintFor(name: string, tail: string): string {
  return (
    missingFileHint(
      spec,
      spec.modules.find((module) => module.name === name)!,
      tail,
    ) ?? ''
  );
}

test("recognises a dependency's output in the errors of common programs", () => {
  for (const tail of [
    'cat: app.o: No such file or directory',
    "cp: cannot stat 'app.o': No such file or directory",
    'sort: cannot read: app.o: No such file or directory',
    'tar: app.o: Cannot open: No such file or directory',
    '/usr/bin/ld: cannot find app.o: No such file or directory',
    "FileNotFoundError: [Errno 2] No such file or directory: 'app.o'",
    "Error: ENOENT: no such file or directory, open 'app.o'",
    "Error: Cannot find module '/data/work/s-1a/x7/work/app.o'",
    "Error: Cannot find module '/skein/work/app.o'",
    "make: *** No rule to make target 'app.o', needed by 'app'.  Stop.",
    'sh: 1: ./app.o: not found',
  ])
    assert.match(hintFor('link', tail), /To get app.o from build.*outputs.objects/, tail);
  assert.match(hintFor('link', 'cat: dist/a.js: No such file or directory'), /outputs.site/);
});

test('does not take a missing npm package for a file named "package"', () => {
  assert.ok(!hintFor('link', "Error: Cannot find package 'config' imported from /a.js"));
});

test('the hint names the step that is still missing', () => {
  assert.match(hintFor('link', 'cat: a.txt: No such file'), /`outputs: { file: "a.txt" }`.*inputs/);
  assert.match(
    hintFor('taker', 'cat: app.o: No such file'),
    /For app.o, use the path in "\$OBJECTS"/,
  );
});

test('other failures get no hint about dependencies', () => {
  assert.equal(hintFor('link', 'app.o: syntax error'), '');
  assert.equal(hintFor('link', 'cat: /etc/app.o: No such file'), '');
  assert.equal(hintFor('build', 'cat: app.o: No such file'), '');
  assert.equal(hintFor('taker', 'cat: typo.txt: No such file'), '');
});

test("a local copy of a dependency's output is not only taken for a source file", async (t) => {
  const bed = new TestBed(t);
  writeFileSync(join(bed.home, 'app.yaml'), PIPELINE);
  writeFileSync(join(bed.home, 'app.o'), '');
  const { stderr } = await bed.run(['pipeline', 'validate', 'app.yaml']);
  assert.match(stderr, /needs.build.outputs.objects.*for the local file, add `source: .`/);
});

test('the default timeout says how to change it', () => {
  assert.match(
    stopMessage('MODULE_TIMEOUT', spec.modules[0]),
    /30 minutes, the default.*`timeout: 0`/,
  );
});
