/** Describes receivers and delivery problems for clients. */
import { owedTo } from '../core/outbox.ts';
import { read, valueOf } from '../core/rows.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { DeliveryProblem, ReceiverView } from '../../../runtime/api.ts';

/** Answers the query `receivers`. */
export function listReceivers(state: CellState): ReceiverView[] {
  const { rows } = state.tables.receivers;
  return [...rows.keys()].sort().flatMap((name) =>
    rows.get(name)!.map((row): ReceiverView => {
      const { display, format, on, pipeline, by } = valueOf('receivers', row);
      return {
        name,
        id: row.id,
        address: display,
        format,
        on,
        pipeline,
        by,
        createdAt: row.at,
        pending: owedTo(state, row.id).length,
        problem: problemOf(state, row.id),
      };
    }),
  );
}

export function deliveryProblems(state: CellState, countMax = Infinity): DeliveryProblem[] {
  const receivers = [...state.tables.undelivered.rows.keys()].slice(0, countMax);
  return receivers.map((receiver) => problemOf(state, receiver)!);
}

export function problemOf(state: CellState, receiver: string): DeliveryProblem | null {
  const value = read(state, 'undelivered', receiver);
  if (value === undefined) return null;
  const { name, pipeline, display, error, isFinal, failed, dropped, trigger } = value;
  return {
    receiver: name,
    pipeline,
    address: display,
    state: isFinal ? 'failed' : 'retrying',
    error: error || 'the receiver does not keep up',
    since: state.tables.undelivered.rows.get(receiver)![0]!.at,
    failed,
    dropped,
    ...(trigger !== undefined && { trigger }),
  };
}
