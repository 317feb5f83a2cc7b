/**
 * Makes the leader report conflicting and unreadable secrets as conditions, which `status` shows on
 * every node.
 */
import type { CellState } from '../../core/cell/state/state.ts';
import { formatList } from '../../core/text/list.ts';
import type { NodeContext } from '../context.ts';
import type { ConditionCode } from '../node-conditions.ts';
import { unreadableSecrets } from './sealed-rows.ts';

export class SecretWatch {
  readonly #context: NodeContext;
  /** The revision of the tables at the last check, or undefined if this node did not lead. */
  #revision: number | undefined;
  #keyId = '';

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /** @param state The cell's state if this node leads it. */
  check(state: CellState | undefined): void {
    const { init, ports } = this.#context;
    const keyId = ports.sealer.keyId();
    if (state?.sharedRevision === this.#revision && keyId === this.#keyId) return;
    this.#revision = state?.sharedRevision;
    this.#keyId = keyId;
    this.#report(
      'secret-conflict',
      'a merge found secrets that were set on both sides; set them again with `skein secret set`',
      [...(state?.tables.secrets.rows ?? [])]
        .filter(([, rows]) => rows.length > 1 || rows[0]!.versions.length > 1)
        .map(([name]) => name),
    );
    // A rehearsal is meant to work without the cluster's key.
    const isChecked = state !== undefined && init.isRehearsal !== true;
    this.#report(
      'secret-unreadable',
      'secrets are encrypted with another cluster key; start a node that had that key, or set them again with `skein secret set`',
      isChecked ? unreadableSecrets(state, ports.sealer) : [],
    );
  }

  #report(code: ConditionCode, text: string, names: readonly string[]): void {
    const { troubles } = this.#context;
    if (names.length === 0) troubles.clear(code);
    else troubles.report(code, `${text}: ${formatList(names.toSorted())}`);
  }
}
