/** Goal: a few small files that would expand to something huge are refused before they are expanded. */
import assert from 'node:assert/strict';
import path from 'node:path';
import test from 'node:test';
import { compileRun } from '../../src/pipeline/compile/compile.ts';
import { importPipeline } from '../../src/import/import-definition.ts';
import { loadPipeline } from '../../src/pipeline/load.ts';
import { failure, folderWith, load } from './helpers.ts';

function each(count: number, text: (at: number) => string, separator = ', '): string {
  return Array.from({ length: count }, (_, at) => text(at)).join(separator);
}

/** Files `0.yaml`, `1.yaml` and so on, each of which is given the path of the next one. */
function chain(
  depth: number,
  text: (next: string) => string,
  last: string,
): Record<string, string> {
  return Object.fromEntries(
    Array.from({ length: depth + 1 }, (_, at) => [
      `${at}.yaml`,
      at === depth ? last : text(`./${at + 1}.yaml`),
    ]),
  );
}

const leaf = 'modules: { a: { run: ls } }';
const list = `[${each(400, String)}]`;
const withParam = (modules: string): string => `params: { v: { default: '[1]' } }\n${modules}`;

const nestings: Record<string, [Record<string, string>, RegExp]> = {
  'two uses at each level': [
    chain(40, (next) => `modules: { a: { uses: ${next} }, b: { uses: ${next} } }`, leaf),
    /0\.yaml:1:\d+ .* at least 549755813888 modules/,
  ],
  'a matrix at each level': [
    chain(
      3,
      (next) => `modules: { a: { uses: ${next}, strategy: { matrix: { x: ${list} } } } }`,
      leaf,
    ),
    /at least 64000000 modules/,
  ],
  aliases: [
    chain(
      8,
      (next) => `modules: { a: &a { uses: ${next} }, ${each(9, (at) => `m${at}: *a`)} }`,
      leaf,
    ),
    /at least 10000000 modules/,
  ],
  'lists from parameters': [
    chain(
      3,
      (next) =>
        withParam(
          `modules: { a: { uses: ${next}, foreach: '\${{ fromJSON(params.v) }}', with: { v: '${list}' } } }`,
        ),
      withParam(leaf),
    ),
    /at least \d+ modules; the limit is 100000/,
  ],
  'a value that doubles at each level': [
    chain(
      30,
      (next) =>
        withParam(
          `modules: { a: { uses: ${next}, with: { v: '\${{ params.v }}\${{ params.v }}' } } }`,
        ),
      withParam('modules: { a: { run: ls, env: { V: "${{ params.v }}" } } }'),
    ),
    /the values of `with` cannot be passed .* too long/,
  ],
};

for (const [name, [files, message]] of Object.entries(nestings))
  test(`rejects reusable pipelines that exceed an expansion limit: ${name}`, async (t) => {
    const file = path.join(await folderWith(t, files), '0.yaml');
    const compiled = loadPipeline(file).then((pipeline) => compileRun(pipeline));
    assert.match((await failure(compiled, 'PIPELINE_INVALID')).message, message);
  });

test('limits the expanded size of YAML aliases', async () => {
  const text = `modules: { a: &a { run: ${'x'.repeat(60_000)} }, ${each(2000, (at) => `m${at}: *a`)} }`;
  assert.match(
    (await failure(load(text), 'PIPELINE_INVALID')).message,
    /aliases add more than \d+ characters/,
  );
});

test('limits the total number of fields in an expanded matrix', async () => {
  const matrix = `${each(4, (at) => `d${at}: [${each(10, String)}]`)}, ${each(500, (at) => `e${at}: [1]`)}`;
  const loading = load(`modules: { a: { run: ls, strategy: { matrix: { ${matrix} } } } }`);
  assert.match(
    (await failure(loading, 'PIPELINE_INVALID')).message,
    /steps while expanding its matrices/,
  );
});

const argo = (templates: string): string =>
  `{ apiVersion: argoproj.io/v1alpha1, kind: Workflow, spec: { entrypoint: t0, templates: [${templates}] } }`;
const ownAction = each(10, () => '{ uses: ./a }');

/** Every file that a workflow includes has the second text. */
const workflows: Record<string, [string, string]> = {
  'GitLab includes': ['include: a.yml\njob: { script: ls }', 'include: [a.yml, a.yml, a.yml]'],
  'GitLab references': [`job: { script: [${each(30, () => '!reference [job, script]')}] }`, ''],
  'GitHub actions': [
    `on: push\njobs: { a: { runs-on: ubuntu-latest, steps: [${ownAction}] } }`,
    `runs: { using: composite, steps: [${ownAction}] }`,
  ],
  'Argo parameters': [
    argo(
      each(
        40,
        (at) =>
          `{ name: t${at}, inputs: { parameters: [{ name: v, default: x }] }, steps: [[{ name: a, template: t${at + 1}, arguments: { parameters: [{ name: v, value: "${'{{inputs.parameters.v}}'.repeat(2)}" }] } }]] }`,
      ),
    ),
    '',
  ],
};

for (const [name, [text, included]] of Object.entries(workflows))
  test(`rejects an import that exceeds an expansion limit: ${name}`, async () => {
    const error = await failure(
      () => importPipeline(text, 'ci.yml', () => included),
      'PIPELINE_INVALID',
    );
    assert.match(error.message, /exceeds the limit of 100,000,000 steps/);
  });
