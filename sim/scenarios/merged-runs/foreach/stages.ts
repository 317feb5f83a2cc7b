/** Builds and inspects the stages of the scenarios with independent rows. */
import type { Json, ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import { producersOf } from '../../../../src/core/cell/state/foreach.ts';
import { type ModuleRecord } from '../../../../src/core/cell/state/state.ts';
import { BEHAVIOURS_COLUMN } from '../../../workload/behaviour.ts';
import { chain } from '../../apart.ts';
import type { Scene } from '../../scene.ts';

export const OUTPUT = 'o';

/** Returns stages over rows that behave as given in the first. Each takes the artifact of the one before. */
export function stages(
  behaviours: readonly string[],
  ...durations: readonly number[]
): ModuleSpec[] {
  const values = behaviours.map(rowOf);
  return chain(...durations).map((module, at) => ({
    ...module,
    timeoutMs: 0,
    rows: { param: 'samples' },
    independentRows: { startsEarly: true },
    foreach: { source: { type: 'list', values }, failFast: false, parallelMax: 0 },
    files: {
      inputs: at === 0 ? [] : [{ variable: 'IN', module: at - 1, output: OUTPUT }],
      outputs: [{ name: OUTPUT, pattern: OUTPUT }],
    },
  }));
}

export function rowOf(m0: string, id: number): Json {
  return { id, [BEHAVIOURS_COLUMN]: { m0 } };
}

export function itemOf(
  scene: Scene,
  key: string,
  stage: number,
  row: number,
): ModuleRecord | undefined {
  const run = scene.runOf(key);
  return run?.expansions.has(stage) ? producersOf(run, stage)[row] : undefined;
}

export function countExecutions(scene: Scene, key: string, module: string): number {
  return scene.executionsOf(key).filter(({ name }) => name === module).length;
}
