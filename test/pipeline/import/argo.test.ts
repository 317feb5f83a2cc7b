/**
 * Tests that the tasks of an Argo workflow become modules, with templates and parameters expanded.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { execute, importWritten } from './written.ts';

function workflow(tasks: string, templates: string): string {
  return `apiVersion: argoproj.io/v1alpha1
kind: Workflow
metadata: { generateName: some- }
spec:
  entrypoint: main
  arguments: { parameters: [{ name: who, value: world }] }
  templates:
    - name: main
      dag:
        tasks:
${tasks.replaceAll(/^/gm, '          ')}
${templates.replaceAll(/^/gm, '    ')}
`;
}
const say = `- name: say
  inputs: { parameters: [{ name: text }, { name: mark, value: "!" }] }
  container: { command: [echo], args: ["{{inputs.parameters.text}}{{inputs.parameters.mark}}"] }`;

test('tasks, conditions, loops and templates within templates', async (t) => {
  const { yaml, notes } = await importWritten(
    t,
    workflow(
      `- { name: A, template: say, arguments: { parameters: [{ name: text, value: "hello {{workflow.parameters.who}}" }] } }
- { name: B, template: say, dependencies: [A], withItems: [x, y], arguments: { parameters: [{ name: text, value: "{{item}}" }] } }
- { name: C, template: twice, depends: "A.Failed || B" }
- { name: D, template: say, depends: C, when: "{{workflow.parameters.who}} == world", arguments: { parameters: [{ name: text, value: it's }] } }`,
      `- name: twice
  steps:
    - [{ name: one, template: say, arguments: { parameters: [{ name: text, value: 1 }] } }]
    - [{ name: two, template: say, arguments: { parameters: [{ name: text, value: 2 }] } }]
${say}`,
    ),
  );
  assert.deepEqual(notes, []);
  assert.equal(
    yaml.slice(yaml.indexOf('name:')).replaceAll('    timeout: 0\n', ''),
    `name: some
params: { who: { default: world } }
modules:
  A:
    run: 'echo "hello \${{ params.who }}!"'
  B:
    needs: [A]
    foreach: [x, y]
    run: 'echo "\${{ item }}!"'
  C/one:
    needs: [A, B]
    if: "!cancelled() && (needs.A.result == 'failure' || needs.B.result == 'success')"
    run: echo '1!'
  C/two:
    needs: [C/one]
    if: "!failure() && !cancelled()"
    run: echo '2!'
  D:
    needs: [C/two]
    if: "!cancelled() && (needs['C/two'].result == 'success' || needs['C/two'].result == 'skipped') && params.who == 'world'"
    run: echo 'it'\\''s!'
`,
  );
  assert.equal((await execute(t, yaml, 'D')).printed, "it's!\n");
});

test('output parameters, the result, and a shell that continues after a failed command', async (t) => {
  const { yaml } = await importWritten(
    t,
    workflow(
      `- { name: A, template: make }
- { name: B, template: say, depends: A, arguments: { parameters: [{ name: text, value: "{{tasks.A.outputs.parameters.size}} {{tasks.A.outputs.result}}" }] } }`,
      `- name: make
  container: { command: [sh, -c], args: ["false; echo text; echo 7 > /tmp/size"] }
  outputs: { parameters: [{ name: size, valueFrom: { path: /tmp/size } }] }
${say}`,
    ),
  );
  const { code, output } = await execute(t, yaml, 'A');
  assert.deepEqual(
    [code, output],
    [0, 'result<<END_OF_RESULT\ntext\nEND_OF_RESULT\nsize<<END_OF_VALUE\n7\nEND_OF_VALUE\n'],
  );
  assert.match(
    yaml,
    /echo "\$\{\{ needs\.A\.outputs\.size \}\} \$\{\{ needs\.A\.outputs\.result \}\}!"/,
  );
});

test('a recursive template is reported and becomes a failing module', async (t) => {
  const { yaml, notes } = await importWritten(t, workflow('- { name: A, template: main }', say));
  assert.match(notes.join(), /^\d+ the template `main` is recursive: write the loop/);
  assert.notEqual((await execute(t, yaml, 'A')).code, 0);
});

test('artifacts pass between tasks, also through nested templates', async (t) => {
  const { yaml, notes } = await importWritten(
    t,
    workflow(
      `- { name: A, template: outer }
- { name: B, template: read, depends: A, arguments: { artifacts: [{ name: text, from: "{{tasks.A.outputs.artifacts.all}}" }] } }`,
      `- name: outer
  outputs: { artifacts: [{ name: all, from: "{{tasks.make.outputs.artifacts.out}}" }] }
  dag: { tasks: [{ name: make, template: make }] }
- name: make
  retryStrategy: { limit: "2", backoff: { duration: "10", factor: 2, maxDuration: 1m } }
  container: { command: [sh, -c], args: ["echo hello > /tmp/out.txt"] }
  outputs: { artifacts: [{ name: out, path: /tmp/out.txt }] }
- name: read
  inputs: { artifacts: [{ name: text, path: /data/in }, { name: more, path: /more, raw: { data: "it's\\n2" } }] }
  container: { command: [cat], args: [/data/in, "{{inputs.artifacts.more.path}}"] }`,
    ),
  );
  assert.deepEqual(
    notes.map((note) => note.split(' is not supported')[0]),
    ['17 `maxDuration` of `backoff`'],
  );
  assert.match(yaml, /A\/make:[^]*retry: \{ attempts: 3, backoff: 10s, factor: 2 \}/);
  assert.match(yaml, /A\/make:[^]*outputs: \{ out: tmp\/out\.txt \}/);
  assert.match(yaml, /inputs: \{ TEXT: "\$\{\{ needs\['A\/make'\]\.outputs\.out \}\}" \}/);
  assert.match(yaml, /^ {6}cat data\/in more$/m);
});

test('hooks become modules that run after the others', async (t) => {
  const { yaml, notes } = await importWritten(
    t,
    workflow(
      '- { name: A, template: make, onExit: make }',
      `- { name: make, container: { command: [date] } }`,
    ).replace(
      'entrypoint: main',
      `entrypoint: main
  hooks:
    bad: { expression: workflow.status == "Failed", template: make }
    now: { expression: workflow.status == "Running", template: make }`,
    ),
  );
  assert.match(yaml, /^ {2}A\/exit:\n {4}needs: \[A\]\n {4}if: always\(\)$/m);
  assert.match(yaml, /^ {2}bad:\n {4}needs: \[A\]\n {4}if: failure\(\)$/m);
  assert.deepEqual(
    notes.map((note) => note.split(' (')[0]),
    ['8 the hook `now`'],
  );
});
