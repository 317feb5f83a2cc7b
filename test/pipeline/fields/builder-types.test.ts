/** Goal: the builder's types accept every key and every form of value that the schema does. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import { parse } from 'yaml';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { pipelineSchema } from '../../../src/pipeline/print/schema.ts';
import { duration, size } from '../../../src/pipeline/fields/value-types.ts';
import { folderWith } from '../helpers.ts';

interface Schema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly enum?: readonly unknown[];
  readonly const?: unknown;
  readonly anyOf?: readonly Schema[];
  readonly pattern?: string;
  readonly minimum?: number;
  readonly items?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: Schema | boolean;
}

const repository = path.resolve(import.meta.dirname, '../../..');
const UNITS = 'ms s m h d B K KB Ki KiB M MB Mi MiB G GB Gi GiB T TB Ti TiB'.split(' ');
const QUANTITIES = UNITS.flatMap((unit) => [`4${unit}`, `1.5 ${unit}`]);
const TEXTS = ['text', '${{ item }}', 'x2', 'share:data/a', './a.yml', '/a', '4'];
/** Code that compiles with the previous release, and would not if a definition's members were widened. */
const RELEASED_USES = [
  `({ env, outputs }: PipelineDefinition) => [env!['A']!.toString(), outputs!['a']!.trim()];`,
  `({ env = {} }: ModuleDefinition) => Object.values(env).map((value) => value.toString());`,
  `({ source }: ModuleDefinition) => typeof source === 'object' && source.folder.trim();`,
  `(param: ParamDefinition) => param.type === 'integer' && param.default?.toFixed();`,
  `<P extends Record<string, ParamDefinition>>(all: PipelineDefinition<P>) => definePipeline(all);`,
  `(module: ModuleDefinition): ModuleDefinition => defineModule(module);`,
];

/** Returns values that together use each key and each alternative of a schema. */
function samplesOf(schema: Schema): readonly unknown[] {
  if (schema.$ref !== undefined) return [{ run: 'true' }];
  if ('const' in schema) return [schema.const];
  if (schema.enum !== undefined) return schema.enum;
  if (schema.anyOf !== undefined) return schema.anyOf.flatMap(samplesOf);
  const types = [schema.type ?? ['string', 'number', 'boolean']].flat();
  return types.flatMap((type): readonly unknown[] => {
    if (type === 'object') return objectsOf(schema);
    if (type === 'array') return samplesOf(schema.items ?? {}).map((item) => [item]);
    if (type === 'string') return textsOf(schema);
    if (type === 'boolean') return [true, false];
    return type === 'null' ? [null] : [schema.minimum ?? 1];
  });
}

function textsOf({ pattern }: Schema): string[] {
  if (pattern === undefined) return ['text'];
  const isQuantity = [duration, size].some(({ schema }) => schema['pattern'] === pattern);
  const texts = (isQuantity ? QUANTITIES : TEXTS).filter((text) => new RegExp(pattern).test(text));
  assert.ok(texts.length > 0, `add a text that matches ${pattern}`);
  return texts;
}

function objectsOf({ properties, required = [], additionalProperties }: Schema): object[] {
  const keys = properties ?? {
    NAME: typeof additionalProperties === 'object' ? additionalProperties : {},
  };
  const base = Object.fromEntries(required.map((key) => [key, samplesOf(keys[key] ?? {})[0]]));
  return Object.entries(keys).flatMap(([key, schema]) =>
    samplesOf(schema).map((value) => ({ ...base, [key]: value })),
  );
}

/** The keys of a parameter depend on its type, which only the loader knows. */
async function validParams(schema: Schema): Promise<object[]> {
  const valid: object[] = [];
  // The loader ignores `checksum: false` where the manual does not allow the key.
  const properties = { ...schema.properties, checksum: { const: true } };
  const samples = [...objectsOf({ properties }), { default: '${{ params.other }}' }];
  for (const type of [undefined, ...schema.properties!['type']!.enum!])
    for (const sample of samples) {
      const params = { other: { default: '1' }, name: { ...sample, type } };
      const pipeline = { params, modules: { a: { run: 'true' } } };
      const loaded = await loadPipeline({ text: JSON.stringify(pipeline) }).catch(() => undefined);
      if (loaded !== undefined) valid.push(pipeline);
    }
  assert.ok(valid.length > 0);
  return valid;
}

function pipelinesOfManual(): unknown[] {
  const pipelines = globSync('docs/{guides,reference}/**/*.md', { cwd: repository })
    .map((file) => readFileSync(path.join(repository, file), 'utf8'))
    .flatMap((page) => Array.from(page.matchAll(/^```yaml\n(.*?)^```/gms), ([, text]) => text!))
    .filter((text) => /^modules:/m.test(text));
  assert.ok(pipelines.length > 0);
  return pipelines.map((text): unknown => parse(text, { merge: true }));
}

test('the types accept all forms of the schema and all examples of the manual [full]', async (t) => {
  const schema = pipelineSchema() as unknown as Schema & { definitions: { module: Schema } };
  // `jobs` and `$schema` serve GitHub's spelling and YAML editors.
  const { jobs: _jobs, $schema: _schema, params, ...properties } = schema.properties!;
  const pipelines = [
    ...objectsOf({ properties }).map((sample) => ({ modules: {}, ...sample })),
    ...(await validParams(params!.additionalProperties as Schema)),
    ...pipelinesOfManual(),
  ];
  const builder = JSON.stringify(path.join(repository, 'src/pipeline/builder.ts'));
  const lines = [
    `import { defineModule, definePipeline } from ${builder};`,
    `import type { ModuleDefinition, ParamDefinition, PipelineDefinition } from ${builder};`,
    ...RELEASED_USES,
    ...pipelines.map((sample) => `definePipeline(${JSON.stringify(sample)});`),
    ...objectsOf(schema.definitions.module).map(
      (sample) => `definePipeline({ modules: [${JSON.stringify(sample)}] });`,
    ),
    `defineModule({ requires: { memory: '4X' } });`,
  ];
  const cwd = await folderWith(t, {
    'samples.mts': lines.join('\n'),
    'tsconfig.json': JSON.stringify({
      extends: path.join(repository, 'tsconfig.json'),
      compilerOptions: { typeRoots: [path.join(repository, 'node_modules/@types')] },
      include: ['samples.mts'],
    }),
  });
  const tsc = path.join(repository, 'node_modules/.bin/tsc');
  const { stdout } = spawnSync(tsc, ['-p', '.'], { cwd, encoding: 'utf8' });
  const errors = stdout.matchAll(/^samples\.mts\((\d+),/gm);
  const refused = Array.from(errors, ([, line]) => lines[Number(line) - 1]);
  assert.equal(refused.join('\n'), lines.at(-1));
});
