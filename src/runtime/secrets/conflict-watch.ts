/** Makes the leader report conflicting secrets as a condition, which `status` shows on every node. */
import type { CellState } from '../../core/cell/state/state.ts';
import { formatList } from '../../core/text/list.ts';
import type { NodeConditions } from '../node-conditions.ts';

export class ConflictWatch {
  readonly #conditions: NodeConditions;
  /** The revision of the tables at the last check, or undefined if this node did not lead. */
  #revision: number | undefined;

  constructor(conditions: NodeConditions) {
    this.#conditions = conditions;
  }

  /** @param state The cell's state if this node leads it. */
  check(state: CellState | undefined): void {
    if (state?.sharedRevision === this.#revision) return;
    this.#revision = state?.sharedRevision;
    const names = [...(state?.tables.secrets.rows ?? [])]
      .filter(([, rows]) => rows.length > 1 || rows[0]!.versions.length > 1)
      .map(([name]) => name);
    if (names.length === 0) return this.#conditions.clear('secret-conflict');
    this.#conditions.report(
      'secret-conflict',
      `a merge found secrets that were set on both sides; set them again with \`skein secret set\`: ${formatList(names.sort())}`,
    );
  }
}
