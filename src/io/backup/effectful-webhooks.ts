/**
 * Finds the webhooks whose effects a restore cannot protect. A redelivery of what only the original
 * cluster received looks like a first delivery.
 */
import type { CellState } from '../../core/cell/state/state.ts';
import { hasEffects } from '../../core/cell/triggers/holds.ts';
import { triggerValueOf } from '../../core/cell/triggers/rows.ts';
import { decodeStoredRun } from '../../core/cell/triggers/stored-run.ts';

/** Returns the sorted names of the triggers that have a webhook and an effectful module. */
export function effectfulWebhooks({ tables }: CellState): string[] {
  return [...tables.triggers.rows]
    .filter(([, rows]) =>
      rows.some(({ versions }) => {
        const { on, spec } = triggerValueOf(versions[0]);
        return on.webhook !== undefined && hasEffects(decodeStoredRun(spec));
      }),
    )
    .map(([name]) => name)
    .sort();
}
