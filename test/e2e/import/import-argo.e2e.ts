/** Runs imported Argo workflows, and compares what runs with Argo's rules. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import type { RunJson } from '../../../src/http/views/runs.ts';
import { importPipeline } from '../../../src/import/import-definition.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { IMPORT_NODE } from './node.ts';

const templates = `
- name: say
  inputs: { parameters: [{ name: text }] }
  container:
    image: alpine
    command: [sh, -c]
    args: ['false; echo "{{inputs.parameters.text}}" | tee -a "$MARKS/$CASE" > out; cat out; test "{{inputs.parameters.text}}" != fail']
    env: [{ name: CASE, value: "{{workflow.name}}" }]
  outputs: { parameters: [{ name: text, valueFrom: { path: out } }] }
- name: two
  inputs: { parameters: [{ name: text }] }
  steps:
    - [{ name: one, say: "{{inputs.parameters.text}}" }]
    - [{ name: off, say: never, when: a == b }]
    - [{ name: two, say: second }]
- { name: bye, steps: [[{ name: a, say: "{{workflow.status}}" }]] }`;

/** The entrypoint, what its tasks print in alphabetical order, and the phase of the run. */
const cases: Readonly<Record<string, readonly [string, string, 'succeeded' | 'failed']>> = {
  omitted: [
    `dag: { tasks: [
      { name: a, say: fail },
      { name: b, say: never, depends: a, when: "1 == 1" },
      { name: c, say: never, dependencies: [b] },
      { name: d, say: never, depends: b.Skipped },
      { name: e, say: omitted, depends: b.Omitted }] }`,
    'Failed fail omitted',
    'failed',
  ],
  branches: [
    `dag: { failFast: true, tasks: [
      { name: a, say: fail },
      { name: b, say: other },
      { name: c, say: later, depends: b }] }`,
    'Failed fail later other',
    'failed',
  ],
  handled: [
    `dag: { tasks: [
      { name: a, say: fail },
      { name: b, say: handler, depends: a.Failed },
      { name: c, say: never, when: "{{workflow.parameters.dry}} != true" },
      { name: d, say: "{{tasks.c.status}}", depends: b && c }] }`,
    'Skipped Succeeded fail handler',
    'succeeded',
  ],
  nested: [
    `steps: [
      [{ name: a, template: two, say: never, when: "{{workflow.parameters.count}} > 10" }],
      [{ name: b, template: two, say: fail, continueOn: { failed: true } }],
      [{ name: c, template: two, say: "{{item}}", withItems: [x, y] }],
      [{ name: d, say: "{{steps.b.status}}-b" }]]`,
    'Failed-b Succeeded fail second second x y',
    'succeeded',
  ],
  items: [
    `dag: { tasks: [
      { name: a, say: "{{item}}", withItems: [fail, fine] },
      { name: any, say: any, depends: a.AnySucceeded },
      { name: all, say: never, depends: a.AllFailed },
      { name: b, say: "{{item}}", withSequence: { count: "{{workflow.parameters.count}}", format: n%02d } },
      { name: none, say: never, withSequence: { count: "{{workflow.parameters.zero}}" } },
      { name: c, say: empty, depends: none.Skipped }] }`,
    'Failed any empty fail fine n00 n01 n02',
    'failed',
  ],
  outputs: [
    `steps: [
      [{ name: a, say: Heads }, { name: list, say: "{{item}}", withItems: [1, 2] }],
      [{ name: b, say: never, when: "{{steps.a.outputs.result}} == heads" },
       { name: c, say: match, when: "{{steps.a.outputs.parameters.text}} =~ Hea" },
       { name: d, say: "d{{item.text}}", withParam: "{{steps.list.outputs.parameters}}", when: "{{item.text}} == 2" },
       { name: e, say: "{{steps.list.outputs.result}}{{steps.list.outputs.parameters.text}}" }],
      [{ name: f, say: "f{{item}}", withParam: "{{steps.d.outputs.result}}" }]]`,
    '1 2 Heads Succeeded [1,2]["1","2"] d2 fd2 match',
    'succeeded',
  ],
  absent: [
    `steps: [
      [{ name: a, say: never, when: "false" }],
      [{ name: b, say: "never{{steps.a.outputs.result}}" }]]`,
    'Failed',
    'failed',
  ],
  hooks: [
    `steps: [
      [{ name: a, say: fail, hooks: {
        exit: { say: "exit-{{steps.a.status}}" },
        good: { say: never, expression: 'steps.a.status == "Succeeded"' } } },
       { name: b, say: never, when: "false", hooks: { exit: { say: never } } }],
      [{ name: c, say: never }]]`,
    'Failed exit-Failed fail',
    'failed',
  ],
};

/** Reads YAML in which `say: TEXT` is short for the template `say` with an argument. */
function expanded(yaml: string): unknown {
  return parse(yaml, (_, value: unknown) => {
    if (typeof value !== 'object' || value === null || !('say' in value)) return value;
    const { say, ...rest } = value;
    return { template: 'say', ...rest, arguments: { parameters: [{ name: 'text', value: say }] } };
  });
}

scenario('imported Argo workflows run with the expected results', IMPORT_NODE, async (cluster) => {
  const actual = await Promise.all(
    Object.entries(cases).map(async ([name, [main]]) => {
      const parameters = Object.entries({ dry: 'true', count: '1', zero: '0' }).map(
        ([key, value]) => ({ name: key, value }),
      );
      const spec = {
        entrypoint: 'main',
        onExit: 'bye',
        arguments: { parameters },
        templates: expanded(`- name: main\n  ${main}${templates}`),
      };
      const manifest = {
        apiVersion: 'argoproj.io/v1alpha1',
        kind: 'Workflow',
        metadata: { name },
        spec,
      };
      const [{ yaml, notes } = assert.fail()] = importPipeline(
        stringify(manifest),
        name,
        () => undefined,
      );
      assert.deepEqual(
        notes.filter(({ level }) => level === 'attention'),
        [],
      );
      const marks = join(cluster.root, name);
      writeFileSync(`${marks}.yaml`, yaml);
      const cli = await runCli(cluster, [
        'run',
        `${marks}.yaml`,
        '-p',
        'count=3',
        '-d',
        '--data-dir',
        cluster.dataDir('n0'),
      ]);
      assert.equal(cli.code, 0, cli.stdout + cli.stderr);
      const { phase }: RunJson = await cluster.final(cli.stdout.trim());
      const lines = existsSync(marks) ? readFileSync(marks, 'utf8').trim().split('\n') : [];
      return [name, lines.toSorted().join(' '), phase];
    }),
  );
  assert.deepEqual(
    actual,
    Object.entries(cases).map(([name, [, printed, phase]]) => [name, printed, phase]),
  );
});
