/** Reads `retention`, which overrides the cluster's retention for the runs of one pipeline. */
import {
  KEEP_LAST_MAX,
  MAX_RUNS_MAX,
  RUN_AGE_MAX_MS,
  RUN_AGE_MIN_MS,
} from '../../../records/limits.ts';
import type { RetentionSettings } from '../../../records/retention.ts';
import { Fields } from '../../text/map-reader.ts';
import * as types from '../value-types.ts';
import { definePipelineField } from './field.ts';

export interface PipelineRetention {
  /** How long the pipeline's finished runs are retained. Absent settings are the cluster's. */
  readonly retention?: RetentionSettings;
}

const retentionType = types.map({
  age: {
    type: types.duration,
    description: 'How long a run is retained after it has finished, from `10m` to `1000d`.',
    default: "the cluster's, `7d`",
  },
  'keep-last': {
    type: types.integer(0, KEEP_LAST_MAX),
    description: 'How many of the newest runs are retained with their logs, however old they are.',
    default: "for a trigger the cluster's, `25`; otherwise `0`",
  },
  'max-runs': {
    type: types.integer(0, MAX_RUNS_MAX),
    description: 'How many runs are retained at most, or `0` for no limit.',
    default: "the cluster's, `0`",
  },
  'cache-age': {
    type: types.duration,
    description:
      'How long a cached result is retained after its last use, with its artifacts and its run, from `10m` to `1000d`.',
    default: "the cluster's, at most `7d`",
  },
});

export const retentionField = definePipelineField({
  keys: {
    retention: {
      type: types.anyOf(types.duration, retentionType),
      description: 'How long finished runs are retained. A duration is the `age`.',
      reference: 'src/pipeline/fields/pipeline/retention.md',
    },
  },
  read(fields, problems): PipelineRetention {
    const node = fields.get('retention');
    if (node === undefined) return {};
    if (node.kind !== 'map') {
      const ageMs = readAge(fields, 'retention');
      return ageMs === undefined ? {} : { retention: { ageMs } };
    }
    const map = new Fields(node, '`retention`', { known: types.keyNames(retentionType) }, problems);
    const ageMs = readAge(map, 'age');
    const cacheAgeMs = readAge(map, 'cache-age');
    const keepLast = map.integer('keep-last', { min: 0, max: KEEP_LAST_MAX });
    const maxRuns = map.integer('max-runs', { min: 0, max: MAX_RUNS_MAX });
    if (maxRuns !== undefined && maxRuns > 0 && (keepLast ?? 0) > maxRuns)
      problems.add(map.keySpan('keep-last'), '`retention`: `keep-last` is more than `max-runs`', {
        allowed: `at most ${maxRuns}`,
      });
    const retention = {
      ...(ageMs !== undefined && { ageMs }),
      ...(keepLast !== undefined && { keepLast }),
      ...(maxRuns !== undefined && { maxRuns }),
      ...(cacheAgeMs !== undefined && { cacheAgeMs }),
    };
    return Object.keys(retention).length === 0 ? {} : { retention };
  },
  compile: ({ retention }) => (retention === undefined ? {} : { retention }),
  toJson({ retention }) {
    if (retention === undefined) return {};
    const { ageMs, keepLast, maxRuns, cacheAgeMs } = retention;
    return {
      retention: {
        ...(ageMs !== undefined && { age: `${ageMs}ms` }),
        ...(keepLast !== undefined && { 'keep-last': keepLast }),
        ...(maxRuns !== undefined && { 'max-runs': maxRuns }),
        ...(cacheAgeMs !== undefined && { 'cache-age': `${cacheAgeMs}ms` }),
      },
    };
  },
});

function readAge(fields: Fields, key: string): number | undefined {
  const node = fields.get(key);
  if (node?.kind !== 'scalar' || typeof node.value !== 'number')
    return fields.duration(key, { min: RUN_AGE_MIN_MS, max: RUN_AGE_MAX_MS });
  return fields.wrong(node, key, 'must be a duration', {
    hint: `did you mean \`${node.value}d\`? To retain a number of runs, use \`keep-last\``,
  });
}
