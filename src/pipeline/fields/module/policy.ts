/** Reads how a module is scheduled relative to others: `priority`, `mutex`, `limit` and `hedge`. */
import {
  DURATION_MS_MAX,
  HEDGE_FACTOR_MAX,
  HEDGE_FACTOR_MIN,
  LIMITS_PER_MODULE_MAX,
  PARALLEL_MAX,
} from '../../../core/cell/spec/limits.ts';
import { ordinaryModule, PRIORITY_MAX, PRIORITY_MIN } from '../../../core/cell/spec/policy.ts';
import type { Limit, ModulePolicy } from '../../../core/cell/spec/types.ts';
import { hasExpression } from '../../expressions/syntax.ts';
import { NAME_LENGTH_MAX } from '../../limits.ts';
import type { InputMap, InputNode } from '../../text/input.ts';
import { describe, Fields } from '../../text/map-reader.ts';
import { quote, type Problems, type Span } from '../../text/problems.ts';
import * as types from '../value-types.ts';
import { effectfulField } from './effectful.ts';
import { defineField } from './field.ts';

export const priorities = { min: PRIORITY_MIN, max: PRIORITY_MAX };
export const parallel = { min: 1, max: PARALLEL_MAX };
/** The factor that `hedge: true` selects. */
const HEDGE_FACTOR_DEFAULT = 2;

export const priorityType = types.integer(PRIORITY_MIN, PRIORITY_MAX);

const keyType = types.nonEmptyText(NAME_LENGTH_MAX);
const limitType = types.map({
  key: {
    type: keyType,
    description: 'The name of the limit. All runs in the cluster share it.',
    required: true,
  },
  max: {
    type: types.integer(1, PARALLEL_MAX),
    description: 'The maximum number of modules with this key that run at once.',
    required: true,
  },
  per: {
    type: types.duration,
    description:
      'Makes it a rate limit: at most `max` executions start in any period of this length, including retries. Until an execution has ended, it counts from its assignment to a node. Limits of the same key without `per` count separately.',
  },
});
const limitKeys = types.keyNames(limitType);

const hedgeType = types.map({
  factor: {
    type: types.number({ minimum: HEDGE_FACTOR_MIN, maximum: HEDGE_FACTOR_MAX }),
    description: 'The second execution starts after this multiple of the predicted duration.',
    default: `\`${HEDGE_FACTOR_DEFAULT}\``,
  },
});
const hedgeKeys = types.keyNames(hedgeType);

export interface Policy {
  readonly policy: ModulePolicy;
}

export const policyField = defineField({
  keys: {
    priority: {
      type: priorityType,
      description: 'The priority of this module, from 1 to 10. Higher priorities start first.',
      default: "the pipeline's priority",
    },
    mutex: {
      type: types.oneOrList(keyType, { maxItems: LIMITS_PER_MODULE_MAX }),
      description:
        'The names of locks that the module holds while it runs. Across all runs in the cluster, one module at a time holds each lock.',
      reference: [
        '`mutex: nas` is short for [`limit: { key: nas, max: 1 }`](docs/reference/pipeline/scheduling.md#limit).',
      ],
    },
    limit: {
      type: types.oneOrList(limitType, { maxItems: LIMITS_PER_MODULE_MAX }),
      description:
        'Limits how many modules with the same key run at once, or start in a period, across all runs in the cluster.',
      reference: 'src/pipeline/fields/module/limit.md',
    },
  },
  read(fields, problems): Policy {
    const limits = checkLimits(fields, fields.where, problems);
    const priority = fields.integer('priority', priorities) ?? ordinaryModule.priority;
    return { policy: { priority, limits, hedgeFactor: ordinaryModule.hedgeFactor } };
  },
  compile: ({ policy }) =>
    policy.priority === 0 && policy.limits.length === 0 && policy.hedgeFactor === 0
      ? {}
      : { policy },
  toJson: ({ policy: { priority, limits } }) => ({
    ...(priority === 0 ? {} : { priority }),
    limit: limits.map(({ key, max, perMs }) => ({ key, max, ...(perMs && { per: `${perMs}ms` }) })),
  }),
});

export const hedgeField = defineField({
  keys: {
    hedge: {
      type: types.anyOf(types.boolean, hedgeType),
      description:
        'Starts a second execution on an idle node when the first takes much longer than predicted. The first result wins. Not allowed with `effectful`, `mutex` or `limit`.',
      reference: 'src/pipeline/fields/module/hedge.md',
      default: '`false`',
    },
  },
  dependsOn: [policyField, effectfulField],
  read(fields, problems, { module: { policy, effectful } }): Policy {
    const hedgeFactor = checkHedge(fields, fields.where, problems);
    if (hedgeFactor === 0) return { policy };
    if (effectful) refuseHedge(fields, 'effectful', problems);
    else if (policy.limits.length > 0)
      refuseHedge(fields, fields.get('mutex') === undefined ? 'limit' : 'mutex', problems);
    return { policy: { ...policy, hedgeFactor } };
  },
  toJson: ({ policy: { hedgeFactor } }) => ({
    hedge: hedgeFactor === 0 ? false : { factor: hedgeFactor },
  }),
});

function refuseHedge(fields: Fields, against: string, problems: Problems): void {
  const why =
    against === 'effectful'
      ? 'never run on two nodes at once'
      : 'count only once against the limit';
  problems.add(
    fields.keySpan('hedge'),
    `${fields.label('hedge')} and ${quote(against)} cannot be used together`,
    {
      hint: `a hedge is a second execution, but modules with ${quote(against)} ${why}; remove one of them`,
    },
  );
}

/**
 * Returns the mutexes, each as a limit of 1, followed by the limits. Both keep their written order.
 */
function checkLimits(fields: Fields, where: string, problems: Problems): readonly Limit[] {
  const found = [...readMutexes(fields), ...readLimits(fields, where, problems)];
  if (found.length === 0) return ordinaryModule.limits;
  const keys = new Set<string>();
  for (const { key, span, word } of found) {
    if (keys.has(key))
      problems.add(span, `${fields.label(word)} repeats the name ${quote(key)}`, {
        hint: '`mutex: NAME` is the same as `limit: { key: NAME, max: 1 }`; remove one of them',
      });
    keys.add(key);
  }
  if (found.length > LIMITS_PER_MODULE_MAX) {
    problems.add(
      found[LIMITS_PER_MODULE_MAX]?.span ?? fields.keySpan('limit'),
      `${where} has ${found.length} mutexes and limits`,
      { allowed: `at most ${LIMITS_PER_MODULE_MAX}` },
    );
  }
  return found.map(({ span: _span, word: _word, ...limit }) => limit);
}

interface Found extends Limit {
  readonly span: Span;
  readonly word: 'mutex' | 'limit';
}

function readMutexes(fields: Fields): Found[] {
  const node = fields.get('mutex');
  if (node?.kind === 'map') {
    fields.wrong(node, 'mutex', 'must be a name or a list of names', {
      hint: 'to allow several modules at once, use `limit: { key: NAME, max: N }`',
    });
    return [];
  }
  const items = node === undefined ? [] : node.kind === 'list' ? node.items : [node];
  return items.flatMap((item): Found[] => {
    const key = keyOf(item, 'mutex', fields);
    return key === undefined ? [] : [{ key, max: 1, span: item.span, word: 'mutex' }];
  });
}

function readLimits(fields: Fields, where: string, problems: Problems): Found[] {
  const node = fields.get('limit');
  const items = node === undefined ? [] : node.kind === 'list' ? node.items : [node];
  return items.flatMap((item): Found[] => {
    if (item.kind === 'map') return readLimit(item, where, problems);
    const hint = item.kind === 'scalar' ? limitHint(item.value) : undefined;
    fields.wrong(item, 'limit', 'must be a map or a list of maps', {
      allowed: '{ key: NAME, max: NUMBER }',
      hint,
    });
    return [];
  });
}

function limitHint(value: unknown): string | undefined {
  if (typeof value === 'string')
    return `to allow one module at a time, use \`mutex: ${value.slice(0, 40)}\``;
  return typeof value === 'number'
    ? 'to limit how many modules of a run execute at once, set `max-parallel` on the pipeline'
    : undefined;
}

function readLimit(map: InputMap, where: string, problems: Problems): Found[] {
  const limit = new Fields(
    map,
    `${where}: \`limit\``,
    { known: limitKeys, foreign: foreignLimitKeys },
    problems,
  );
  for (const word of ['key', 'max'])
    if (limit.get(word) === undefined)
      problems.add(map.span, `${where}: \`limit\` has no ${quote(word)}`, {
        allowed: '{ key: NAME, max: NUMBER }',
      });
  const node = limit.get('key');
  const key = node === undefined ? undefined : keyOf(node, 'key', limit);
  const max = limit.integer('max', parallel);
  const perMs = limit.duration('per', { min: 1, max: DURATION_MS_MAX });
  return node === undefined || key === undefined || max === undefined
    ? []
    : [{ key, max, ...(perMs && { perMs }), span: node.span, word: 'limit' }];
}

const foreignLimitKeys = {
  name: 'use `key`',
  group: 'use `key`',
  count: 'use `max`',
  value: 'use `max`',
  duration: 'use `per`',
  period: 'use `per`',
};

/**
 * Reads the name of a mutex or limit. These names are shared by all runs in the cluster.
 * Expressions are not allowed in them, so that the pipeline file shows exactly which locks it
 * takes.
 */
function keyOf(node: InputNode, word: string, fields: Fields): string | undefined {
  const text = node.kind === 'scalar' && typeof node.value === 'string' ? node.value : undefined;
  const allowed = `a name of 1 to ${NAME_LENGTH_MAX} characters on one line`;
  if (text === undefined)
    return fields.wrong(node, word, 'must be a name', { allowed, hint: nameHint(node, word) });
  const sound =
    text.trim() !== '' &&
    text.length <= NAME_LENGTH_MAX &&
    text.isWellFormed() &&
    !/\p{Cc}/u.test(text) &&
    !hasExpression(text);
  return sound ? text : fields.wrong(node, word, 'is not a valid name', { allowed });
}

function nameHint(node: InputNode, word: string): string | undefined {
  if (node.kind !== 'scalar' || node.value === null) return undefined;
  return typeof node.value === 'boolean'
    ? `name the shared resource, such as \`${word}: nas\``
    : 'put it in quotes';
}

function checkHedge(fields: Fields, where: string, problems: Problems): number {
  const node = fields.get('hedge');
  if (node === undefined) return ordinaryModule.hedgeFactor;
  if (node.kind === 'scalar' && typeof node.value === 'boolean')
    return node.value ? HEDGE_FACTOR_DEFAULT : 0;
  if (node.kind !== 'map') {
    const hint =
      node.kind === 'scalar' && typeof node.value === 'number'
        ? `did you mean \`{ factor: ${node.source} }\`?`
        : undefined;
    problems.add(node.span, `${fields.label('hedge')} must be true, false or a map`, {
      found: describe(node),
      allowed: '{ factor: NUMBER }',
      hint,
    });
    return 0;
  }
  const hedge = new Fields(node, `${where}: \`hedge\``, { known: hedgeKeys }, problems);
  return (
    hedge.number('factor', { min: HEDGE_FACTOR_MIN, max: HEDGE_FACTOR_MAX }) ?? HEDGE_FACTOR_DEFAULT
  );
}
