/**
 * Writes the rows of the tables for elastic capacity, which only the leader changes. Each write has
 * an ID, so that a second copy cannot undo a later write and return a vote to a sleeping node.
 */
import { ROW_VALUE_LENGTH_MAX } from '../../../core/cell/spec/limits.ts';
import { encodeValue, type ValueOf } from '../../../core/cell/tables/values.ts';
import type { NodeContext } from '../../../runtime/context.ts';
import type { Replica } from '../../../runtime/member/replica.ts';

type Name = 'sleepers' | 'backlogs';

export class RowWriter {
  readonly #context: NodeContext;
  readonly #replica: Replica;
  #pending = 0;

  constructor(context: NodeContext, replica: Replica) {
    this.#context = context;
    this.#replica = replica;
  }

  /** Whether a write is not applied yet. No decision may be based on the tables until it is. */
  get isBusy(): boolean {
    return this.#pending > 0;
  }

  /**
   * Replaces the value of a key, and sets its time.
   * @param committed Called once the value is in the log, unless this node has lost leadership.
   */
  put<Table extends Name>(
    table: Table,
    key: string,
    fields: Omit<ValueOf<Table>, 'at'>,
    committed?: () => void,
  ): void {
    const replica = this.#replica;
    const now = replica.stamp();
    const value = encodeValue(table, { ...fields, at: Math.floor(now) } as ValueOf<Table>);
    if (value.length > ROW_VALUE_LENGTH_MAX) return;
    // A merge can leave several rows. The others are removed last, so that the key is never absent.
    const [first, ...others] = replica.state.tables[table].rows.get(key) ?? [];
    const [row, write] = [first?.id ?? '', this.#context.newWriteId()];
    this.#pending++;
    replica.propose({ type: 'put', now, table, key, row, value, write }, (answer) => {
      this.#pending--;
      if (answer?.reply.type === 'ok') committed?.();
    });
    for (const { id } of others) this.delete(table, key, id);
  }

  delete(table: Name, key: string, row = ''): void {
    this.#pending++;
    const [now, write] = [this.#replica.stamp(), this.#context.newWriteId()];
    this.#replica.propose({ type: 'delete', now, table, key, row, write }, () => this.#pending--);
  }
}
