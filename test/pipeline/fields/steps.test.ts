/** Checks how `steps` combine with the rest of the pipeline format, and how they are stored. */
import assert from 'node:assert/strict';
import path from 'node:path';
import test from 'node:test';
import { seesItsPlace } from '../../../src/upgrade/state/cache/legacy-key.ts';
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import { runSpecSchema } from '../../../src/http/server/schemas.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { pipelineToJson } from '../../../src/pipeline/print/to-json.ts';
import { decodeSpec, encodeSpec } from '../../../src/protocol/spec-codec.ts';
import { kindOf } from '../../../src/records/actions.ts';
import { templatesOfSteps, type StepsSpec } from '../../../src/records/steps.ts';
import { folderWith, load } from '../helpers.ts';

function stepsOf(module: ModuleSpec | undefined): StepsSpec {
  assert.ok(module?.action.type === 'steps');
  return module.action;
}

/** Returns a module in which every key that accepts an expression reads `value`. */
const reading = (value: string): string => `
    steps:
      - name: n \${{ ${value} }}
        if: always() && ${value}
        run: echo "\${{ ${value} }}"
        working-directory: \${{ format('{0}', ${value}) }}
        env: { X: "\${{ ${value} }}" }
        continue-on-error: \${{ ${value} == 1 }}
        timeout-minutes: \${{ ${value} }}
    output-values: { x: "\${{ ${value} }}" }`;

function assertReads(module: ModuleSpec | undefined, value: string): void {
  const templates = templatesOfSteps(stepsOf(module));
  assert.equal(templates.length, 8);
  for (const template of templates) assert.ok(template.includes(value), template);
}

test('matrix values, reusable pipeline parameters and numbers work in every step field', async (t) => {
  const folder = await folderWith(t, {
    'part.yaml': `params: { v: { type: string } }\nmodules:\n  inner:${reading('params.v')}`,
    'main.yaml': `
params: { n: { type: number, default: 3.10 } }
modules:
  first: { run: 'true' }
  part: { needs: first, uses: ./part.yaml, with: { v: "\${{ needs.first.outputs.v }}" } }
  numbered:${reading('params.n')}
  each:${reading('matrix.a')}
    strategy: { matrix: { a: [1, 2], b: [1] } }`,
  });
  const { modules } = await compileRun(await loadPipeline(path.join(folder, 'main.yaml')));
  const named = (name: string): ModuleSpec | undefined =>
    modules.find((each) => each.name === name);
  assertReads(named('part/inner'), 'needs.first.outputs.v');
  assertReads(named('numbered'), "fromJSON('3.10')");
  assertReads(named('each'), 'item');
});

test('steps survive serialisation, and require a node and a cluster that support them', async () => {
  const pipeline = await load(`
params: { n: { type: number, default: 1 } }
defaults: { run: { shell: sh, working-directory: web } }
modules:
  a:${reading('params.n')}
  b: { steps: [{ id: s, run: make }, { run: 'make \${{ 1 }}', shell: bash, working-directory: . }] }`);
  const spec = await compileRun(pipeline);
  const again = await compileRun(await load(JSON.stringify(pipelineToJson(pipeline))));
  assert.deepEqual(again.modules, spec.modules);
  assert.deepEqual(decodeSpec(encodeSpec(spec)).modules, spec.modules);
  assert.equal(runSpecSchema.safeParse(JSON.parse(JSON.stringify(spec))).error, undefined);
  const [inherited, own] = stepsOf(spec.modules[1]).steps;
  assert.match(inherited!.command, /^cd -- "web"; [^]*exec sh -e/);
  assert.deepEqual(
    [own!.name, own!.command],
    ["make ${{ '${{' }} 1 }}", 'cd -- "."; make ${SKEIN_EXPR_1}'],
  );
  assert.ok('skein:steps' in spec.modules[0]!.requires.tools);
});

test('every field of a step affects the cache key', async () => {
  const moduleWith = async (step: object, rest: object = {}): Promise<ModuleSpec> => {
    const a = { foreach: [1], steps: [{ name: 'n', run: 'make', ...step }], ...rest };
    return (await compileRun(await load(JSON.stringify({ modules: { a } })))).modules[0]!;
  };
  const modules = await Promise.all([
    ...[
      {},
      { name: 'm' },
      { id: 'x' },
      { run: 'make "${{ 1 }}"' },
      { run: 'make "${{ 2 }}"' },
      { shell: 'sh' },
      { 'working-directory': 'x' },
      { env: { A: 1 } },
      { if: false },
      { 'continue-on-error': true },
      { 'timeout-minutes': 1 },
    ].map((step) => moduleWith(step)),
    moduleWith({}, { 'output-values': { a: 1 } }),
    moduleWith({}, { 'output-values': false }),
    moduleWith({}, { services: { db: { run: 'db' } } }),
  ]);
  const identities = modules.map(({ action }) => kindOf(action).identity(action));
  assert.equal(new Set(identities).size, modules.length);
  assert.equal(seesItsPlace(modules[0]), false);
  assert.equal(seesItsPlace(await moduleWith({ if: 'item.index == 0' })), true);
});
