/** Reads how a run is scheduled: `priority`, `max-parallel` and `barrier`. */
import { PARALLEL_MAX } from '../../../core/cell/spec/limits.ts';
import { ordinaryRun } from '../../../core/cell/spec/policy.ts';
import type { RunPolicy } from '../../../core/cell/spec/types.ts';
import { describe, type Fields } from '../../text/map-reader.ts';
import { didYouMean, type Problems } from '../../text/problems.ts';
import { suggest } from '../../text/suggest.ts';
import { parallel, priorities, priorityType } from '../module/policy.ts';
import * as types from '../value-types.ts';
import { definePipelineField } from './field.ts';

const barrierWords = ['none', 'wave'] as const;

export const runPolicyField = definePipelineField({
  keys: {
    priority: {
      type: priorityType,
      description: 'The priority of the run, from 1 to 10. Higher priorities start first.',
      reference: 'src/pipeline/fields/pipeline/priority.md',
      default: `\`${ordinaryRun.priority}\``,
    },
    'max-parallel': {
      type: types.integer(1, PARALLEL_MAX),
      description: 'The maximum number of modules of one run that run at once.',
      reference: [
        'For example, `max-parallel: 4`. `skein run FILE --max-parallel 2` overrides it, and 0 there removes the limit.',
      ],
      default: 'no limit',
    },
    barrier: {
      type: types.choice(barrierWords),
      description:
        'With `wave`, a module also waits until all modules of earlier waves have finished. `skein pipeline plan` shows the waves.',
      reference: 'src/pipeline/fields/pipeline/barrier.md',
      default: '`none`',
    },
  },
  read: (fields, problems): { readonly policy: RunPolicy } => ({
    policy: checkRunPolicy(fields, problems),
  }),
  compile: ({ policy }) => compileRunPolicy(policy),
  toJson: ({ policy: { priority, parallelMax, barrier } }) => ({
    priority,
    ...(parallelMax === 0 ? {} : { 'max-parallel': parallelMax }),
    barrier,
  }),
});

/**
 * Returns the `policy` property of the run specification, or `{}` if all settings have their
 * defaults.
 */
export function compileRunPolicy(policy: RunPolicy): { readonly policy?: RunPolicy } {
  const { priority, parallelMax, barrier } = policy;
  const ordinary =
    priority === ordinaryRun.priority &&
    parallelMax === ordinaryRun.parallelMax &&
    barrier === ordinaryRun.barrier;
  return ordinary ? {} : { policy };
}

function checkRunPolicy(fields: Fields, problems: Problems): RunPolicy {
  return {
    priority: fields.integer('priority', priorities) ?? ordinaryRun.priority,
    parallelMax: fields.integer('max-parallel', parallel) ?? ordinaryRun.parallelMax,
    barrier: checkBarrier(fields, problems),
  };
}

function checkBarrier(fields: Fields, problems: Problems): RunPolicy['barrier'] {
  const node = fields.get('barrier');
  if (node === undefined) return ordinaryRun.barrier;
  const value = node.kind === 'scalar' ? node.value : undefined;
  const word = barrierWords.find((known) => known === value);
  if (word !== undefined) return word;
  const meant =
    typeof value === 'boolean'
      ? value
        ? 'wave'
        : 'none'
      : typeof value === 'string'
        ? suggest(value, barrierWords)
        : undefined;
  problems.add(node.span, '`barrier` has an unknown value', {
    found: describe(node),
    allowed: barrierWords.join(', '),
    hint: didYouMean(meant),
  });
  return ordinaryRun.barrier;
}
