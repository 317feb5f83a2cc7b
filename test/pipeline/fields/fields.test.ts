/** Goal: the fields, the builder's types and the documentation of the keys agree with each other. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type {
  ModuleDefinition,
  PipelineDefinition,
  RetryEnd,
} from '../../../src/pipeline/builder.ts';
import * as orders from '../../../src/pipeline/fields/module/order.ts';
import { moduleFields, moduleKeys } from '../../../src/pipeline/fields/module/registry.ts';
import type { retryErrors } from '../../../src/pipeline/fields/module/retry.ts';
import { pipelineKeys } from '../../../src/pipeline/fields/pipeline/registry.ts';
import type { Key, Keys } from '../../../src/pipeline/fields/value-types.ts';
import type { ModuleOptions } from '../../../src/tasks/types.ts';
import { problemsOf } from '../helpers.ts';

/** The members that only one of two unions has. */
type Difference<A, B> = Exclude<A, B> | Exclude<B, A>;
/** Fails to compile, naming the offending members, unless the union is empty. */
type None<Members extends never> = Members;

export type BuilderMatchesFields = [
  None<Difference<keyof ModuleDefinition, keyof typeof moduleKeys>>,
  None<Difference<keyof PipelineDefinition | 'jobs' | '$schema', keyof typeof pipelineKeys>>,
  None<Difference<Exclude<RetryEnd, number>, (typeof retryErrors)[number]>>,
];

/** The module keys that tasks lack, or that they give a form of their own. */
type NotPassedOnByTasks =
  | 'name'
  | 'run'
  | 'steps'
  | 'output-values'
  | 'shell'
  | 'working-directory'
  | 'services'
  | 'uses'
  | 'with'
  | 'call'
  | 'worker'
  | 'container'
  | 'packages'
  | 'sandbox'
  | 'home'
  | 'fixed-path'
  | 'needs'
  | 'dependsOn'
  | 'after'
  | 'timeout-minutes'
  | 'inputs'
  | 'outputs'
  | 'if'
  | 'continue-on-error'
  | 'failed-values'
  | 'failed-files'
  | 'foreach'
  | 'group-by'
  | 'strategy'
  | 'offline'
  | 'wait'
  | 'todo';

/** Add a new key to `moduleKeys` in src/tasks/types.ts, or to the list above. */
export type TasksMatchFields = None<
  Difference<keyof ModuleOptions | NotPassedOnByTasks, keyof typeof moduleKeys>
>;

function withNested(keys: Keys): [string, Key][] {
  return Object.entries(keys).flatMap(([name, key]) => [
    [name, key],
    ...withNested(key.type.keys ?? {}),
  ]);
}

test('each ordered list of pipeline fields contains every field exactly once', () => {
  for (const [name, order] of Object.entries(orders)) {
    assert.equal(order.length, moduleFields.length, name);
    assert.deepEqual(new Set(order), new Set(moduleFields), name);
  }
});

test('a pipeline field is parsed after the fields that it depends on', () => {
  for (const [at, { dependsOn = [], keys }] of orders.readOrder.entries())
    for (const other of dependsOn)
      assert.ok(orders.readOrder.slice(0, at).includes(other), Object.keys(keys).join());
});

test('every pipeline key has a description, and required keys have no default', () => {
  for (const [name, key] of [...withNested(pipelineKeys), ...withNested(moduleKeys)]) {
    assert.match(key.description, /^[A-Z`].*\.$/, name);
    assert.ok(key.required === undefined || key.default === undefined, name);
  }
});

test('the error for a misplaced expression lists the keys that accept expressions', async () => {
  const [top, module] = await problemsOf(
    'source: "${{ params.x }}"\nmodules: { a: { run: a, checkpoint: "${{ params.x }}" } }',
  );
  for (const key of ['env', 'concurrency']) assert.ok(top?.message.includes(`\`${key}\``), key);
  for (const key of ['run', 'env', 'if', 'inputs', 'with', 'services', 'cache', 'foreach'])
    assert.ok(module?.message.includes(`\`${key}\``), key);
  assert.ok(module?.message.split('only in')[1]?.includes('`checkpoint`') === false);
});
