/**
 * Selects the settings of a real run for a copy of the cluster. The copy has only the unfinished
 * modules, and one module for each item, so it lacks the fields that refer to positions or items.
 */
import type { SimPipeline, Step } from './pipelines.ts';
import { DECLARED_DURATIONS } from '../own-pipeline/durations.ts';
import { ITEM_FIELDS, simulatedRun, without } from '../own-pipeline/simulated.ts';
import { commonSimplifications, remarksOn, type Simplification } from '../own-pipeline/remarks.ts';
import type { ModuleSpec, RunSpec } from '../../src/core/cell/spec/types.ts';
import { DEADLINE_MS_MIN } from '../../src/records/limits.ts';

export interface CopiedSettings {
  readonly run: SimPipeline['settings'];
  /** The settings of each module, by its position in the real run. */
  readonly modules: readonly Step['settings'][];
  /** Notes on the settings that are not copied. */
  readonly remarks: readonly string[];
}

const simplifications: readonly Simplification[] = [
  {
    appliesTo: ({ foreach }) => (foreach?.parallelMax ?? 0) > 0,
    text: 'the `max-parallel` of its items does not apply',
  },
  {
    appliesTo: ({ condition }) => condition?.open === true,
    text: '`if` is assumed to be true',
  },
  { appliesTo: ({ affinity }) => affinity !== undefined, text: '`affinity` does not apply' },
  {
    appliesTo: ({ files }) => files?.inputs.some((input) => 'module' in input) === true,
    text: 'the input files take no time to transfer, and are never lost',
  },
  {
    appliesTo: ({ wait }) => wait !== undefined,
    text: 'a wait starts again, and an approval or event arrives after a second',
  },
  {
    appliesTo: ({ requires }) => requires.memory > 0 || requires.gpu !== undefined,
    text: 'the nodes that meet the requirements have unlimited memory and GPUs',
  },
  {
    appliesTo: ({ excusedItems }) => excusedItems !== undefined,
    text: 'the `continue-on-error` of single items does not apply',
  },
  {
    appliesTo: ({ foreach }) => foreach !== undefined && foreach.source.type !== 'list',
    text: 'simulated as one execution, unless its items are already known',
  },
  ...commonSimplifications,
];

/** @param ageMs The time that has already passed of the run's deadline. */
export function copySettings(spec: RunSpec, ageMs: number): CopiedSettings {
  const { modules, deadlineMs, ...run } = simulatedRun(spec, DECLARED_DURATIONS);
  return {
    run: {
      ...without(run, ['name']),
      ...(deadlineMs && { deadlineMs: Math.max(DEADLINE_MS_MIN, Math.round(deadlineMs - ageMs)) }),
    },
    modules: modules.map(moduleSettings),
    remarks: remarksOn(spec, simplifications),
  };
}

function moduleSettings(module: ModuleSpec): Step['settings'] {
  const { condition } = module;
  // The copy takes requirements and durations from the real cluster.
  const replaced = ['name', 'needs', 'action', 'requires', 'durationMs'] as const;
  return {
    ...without(module, [...replaced, ...ITEM_FIELDS, 'after', 'affinity', 'files']),
    ...(condition && { condition: { ...condition, open: false } }),
  };
}
