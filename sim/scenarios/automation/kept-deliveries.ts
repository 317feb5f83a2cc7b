/** Counts the deliveries that have run. */
import type { Scene } from '../scene.ts';

export function demandEffects(scene: Scene, expected: number): void {
  const { length } = [...scene.cluster.ledger.records()].filter(({ effectful }) => effectful);
  scene.demand('S285', length === expected, `${length} deliveries have run, not ${expected}`);
}
