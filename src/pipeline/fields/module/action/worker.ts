/** Reads `worker` and its `with`, which hand a module to HTTP workers instead of to a node. */
import {
  WORKER_NAME,
  WORKER_NAME_LENGTH_MAX,
  WORKER_WITH_LENGTH_MAX,
} from '../../../../records/http-workers.ts';
import type { Json } from '../../../../records/json.ts';
import { hasExpression } from '../../../expressions/syntax.ts';
import type { InputNode } from '../../../text/input.ts';
import { isReserved, type Fields } from '../../../text/map-reader.ts';
import { quote, type Problems } from '../../../text/problems.ts';
import { checkTemplate, type CheckContext } from '../../references.ts';
import * as types from '../../value-types.ts';
import { defineField, dependencyKeys, itemKeys } from '../field.ts';

export interface WorkerAction {
  readonly type: 'worker';
  /** The type of work, by which workers select modules. */
  readonly worker: string;
  /** The data for the worker, or null if there are none. Its strings are templates. */
  readonly with: Json;
}

/** Declares the `worker` key, whose value `actionField` parses. */
export const workerField = defineField({
  keys: {
    worker: {
      type: types.matching(WORKER_NAME),
      description:
        'A type of work that HTTP workers take, in place of `run`. The worker receives `with`, and no node runs the module.',
      reference: 'src/pipeline/fields/module/action/worker.md',
    },
  },
});

/** The keys that a module with `worker` may have. */
const workerKeys: readonly string[] = [
  'name',
  'description',
  'todo',
  'worker',
  'with',
  ...dependencyKeys,
  'continue-on-error',
  'requires',
  'timeout',
  'timeout-minutes',
  'retry',
  'priority',
  'duration',
  'inputs',
  'failed-files',
  'outputs',
  'outputs-on-failure',
  'publish',
  ...itemKeys,
];
const requiresKeys: readonly string[] = ['cpu', 'memory', 'labels'];

const NOT_EXCLUSIVE =
  'Skein cannot stop a silent worker, so the module may be in progress twice; to limit the load, use `max-parallel` or the slots of the workers';
const USE_WITH = 'pass values in `with`, and give the worker its own secrets';
const refusalHints: Readonly<Record<string, string>> = {
  effectful:
    "Skein cannot stop a silent worker, so the module may be in progress twice; deduplicate side effects by the claim's `idempotencyKey`",
  mutex: NOT_EXCLUSIVE,
  limit: NOT_EXCLUSIVE,
  env: USE_WITH,
  'env-file': USE_WITH,
  secrets: USE_WITH,
  cache: "results are cached by their code, and Skein cannot see a worker's code",
  source: 'pass files in `inputs`',
};

/** Reads the action, and refuses the keys that a worker cannot honour. */
export function readWorker(fields: Fields, problems: Problems): WorkerAction {
  for (const key of fields.keys.filter((each) => !workerKeys.includes(each))) {
    problems.add(fields.keySpan(key), `${fields.label(key)} cannot be used with \`worker\``, {
      hint: refusalHints[key] ?? 'the worker decides how it does the work; pass values in `with`',
    });
    fields.remove(key);
  }
  const requires = fields.get('requires');
  for (const { key, keySpan } of requires?.kind === 'map' ? requires.entries : [])
    if (['gpu', 'tools', 'os', 'arch', 'node'].includes(key))
      problems.add(
        keySpan,
        `${fields.label('requires')}: ${quote(key)} cannot be used with \`worker\``,
        { allowed: requiresKeys.join(', '), hint: 'give the workers a label, and require it' },
      );
  const worker = fields.text('worker');
  if (worker !== undefined && !WORKER_NAME.test(worker))
    fields.wrong(fields.get('worker')!, 'worker', 'is not a valid type of work', {
      allowed: `1 to ${WORKER_NAME_LENGTH_MAX} letters, digits and _ . : @ -, starting with a letter, a digit or _`,
    });
  const given = fields.get('with');
  const value = given === undefined ? null : readValue(given, fields, problems);
  const { length } = JSON.stringify(value);
  if (length > WORKER_WITH_LENGTH_MAX)
    problems.add(
      fields.keySpan('with'),
      `${fields.label('with')} has ${length} characters as JSON`,
      {
        allowed: `at most ${WORKER_WITH_LENGTH_MAX}`,
        hint: 'pass large data as files in `inputs`',
      },
    );
  return { type: 'worker', worker: worker ?? '', with: value };
}

function readValue(node: InputNode, fields: Fields, problems: Problems): Json {
  if (node.kind === 'list') return node.items.map((item) => readValue(item, fields, problems));
  if (node.kind === 'map')
    return Object.fromEntries(
      node.entries.map(({ key, keySpan, value }) => {
        if (isReserved(key) || hasExpression(key) || !key.isWellFormed())
          problems.add(keySpan, `${fields.label('with')}: ${quote(key)} is not a valid key`, {
            hint: hasExpression(key) ? 'only values can contain expressions' : undefined,
          });
        return [key, readValue(value, fields, problems)];
      }),
    );
  if (node.kind === 'other' || (typeof node.value === 'string' && !node.value.isWellFormed()))
    return fields.wrong(node, 'with', 'contains a value that JSON cannot hold') ?? null;
  if (typeof node.value === 'number' && !(Math.abs(node.value) <= Number.MAX_SAFE_INTEGER))
    return (
      fields.wrong(node, 'with', 'contains a number that JSON cannot hold exactly', {
        hint: 'put it in quotes',
      }) ?? null
    );
  return node.value;
}

/** Checks the expressions in the strings of `with`. */
export function checkWorkerInput(node: InputNode, context: CheckContext): void {
  if (node.kind === 'list') for (const item of node.items) checkWorkerInput(item, context);
  if (node.kind === 'map') for (const { value } of node.entries) checkWorkerInput(value, context);
  if (node.kind !== 'scalar' || typeof node.value !== 'string') return;
  const { scope, text, problems } = context;
  const label = `${scope.label}: \`with\``;
  const own = { ...scope, label, isOutsideExecution: true, isForWorker: true } as const;
  checkTemplate(node.value, node.span, text, own, problems);
}

/** Removes the printed defaults that a module with `worker` cannot have. */
export function withOnlyWorkerKeys(json: Readonly<Record<string, Json>>): Record<string, Json> {
  if (!('worker' in json)) return json;
  const only = (map: object, keys: readonly string[]): Record<string, Json> =>
    Object.fromEntries(Object.entries(map).filter(([key]) => keys.includes(key)));
  return { ...only(json, workerKeys), requires: only(json['requires'] as object, requiresKeys) };
}
