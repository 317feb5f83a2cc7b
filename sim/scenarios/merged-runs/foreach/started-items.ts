/** Checks which items of a table's modules start, and which files they get. */
import type { Cid } from '../../../../src/core/lib/ids.ts';
import type { Json, ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import type { Scene } from '../../scene.ts';

/** Gives both stages of a scenario independent rows, and makes the last one effectful. */
export function withEffectfulRows(modules: readonly ModuleSpec[]): ModuleSpec[] {
  return modules.map(({ cache, ...module }, at) => ({
    ...module,
    ...(module.rows && { independentRows: { startsEarly: true } }),
    ...(at === modules.length - 1 ? { effectful: true } : cache && { cache }),
  }));
}

interface ExpectedItem {
  readonly label: string;
  readonly files: readonly Cid[];
}

interface StartedItems {
  /** The label of each execution since the last `demandStarted`. */
  readonly started: readonly string[];
  /** Waits for a run to succeed, and compares the distinct labels in sorted order. */
  readonly demandStarted: (key: string, expected: string) => void;
}

/** @param expectedOf Returns undefined for an item that is not checked. */
export function watchItems(
  scene: Scene,
  expectedOf: (value: Json, spec: ModuleSpec) => ExpectedItem | undefined,
): StartedItems {
  const { ledger } = scene.cluster;
  const others = ledger.onStarted;
  const started: string[] = [];
  ledger.onStarted = (execution, record) => {
    others?.(execution, record);
    const { item, inputs, spec } = execution;
    const own = item && expectedOf(item.value, spec);
    if (own === undefined) return;
    const given = inputs.flatMap(({ files }) => files.map(({ cid }) => cid));
    scene.demand('S19', given.join() === own.files.join(), `${spec.name} got the wrong files`);
    started.push(own.label);
  };
  const demandStarted = (key: string, expected: string): void => {
    scene.demandSuccess(key, 400_000);
    const labels = [...new Set(started.splice(0))].sort().join(' ');
    scene.demand('S18', labels === expected, `the executions were "${labels}", not "${expected}"`);
  };
  return { started, demandStarted };
}
