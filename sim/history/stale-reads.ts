/**
 * The second half of S23: successive reads by one client from one node process never go backwards,
 * even though the node may answer from a stale replica.
 */
import { describeOperation, type ClientOperation, type ObservedRun } from './events.ts';
import { reaches } from './run-model.ts';

interface LocalRead {
  readonly operation: ClientOperation;
  readonly invokedAt: number;
  readonly returnedAt: number;
  /** The reply, or undefined if the run was not found. */
  readonly seen: ObservedRun | undefined;
}

/**
 * Returns a message for each read that shows an older state than a read that finished before it
 * started.
 */
export function staleReadProblems(operations: readonly ClientOperation[]): string[] {
  const problems: string[] = [];
  for (const reads of Map.groupBy(operations.flatMap(localRead), ({ operation }) =>
    sessionOf(operation),
  ).values()) {
    const ended = reads.toSorted((a, b) => a.returnedAt - b.returnedAt);
    let done = 0;
    // The most advanced of the reads that returned before the current one started.
    let furthest: LocalRead | undefined;
    for (const read of reads.toSorted((a, b) => a.invokedAt - b.invokedAt)) {
      for (; done < ended.length && ended[done]!.returnedAt < read.invokedAt; done += 1)
        furthest = further(furthest, ended[done]!);
      if (furthest === undefined || isForward(furthest.seen, read.seen)) continue;
      problems.push(
        `a stale read went backwards: ${describeOperation(read.operation)}, after ${describeOperation(furthest.operation)}`,
      );
    }
  }
  return problems;
}

function sessionOf({ client, call }: ClientOperation): string {
  return call.type === 'read' ? `${client} ${call.session} ${call.run}` : '';
}

function localRead(operation: ClientOperation): LocalRead[] {
  const { call, answer, invokedAt } = operation;
  if (call.type !== 'read' || call.consistency !== 'local' || answer === undefined) return [];
  return [
    {
      operation,
      invokedAt,
      returnedAt: answer.returnedAt,
      seen: answer.reply.type === 'run' ? answer.reply : undefined,
    },
  ];
}

function isForward(before: ObservedRun | undefined, after: ObservedRun | undefined): boolean {
  return before === undefined || (after !== undefined && reaches(before, after));
}

function further(a: LocalRead | undefined, b: LocalRead): LocalRead {
  return a === undefined || isForward(a.seen, b.seen) ? b : a;
}
