/**
 * Checks S23 on a client history: each run is linearizable, and stale reads never go backwards
 * within a session. Runs are checked separately, since a history is linearizable exactly when
 * each of its objects is linearizable (Herlihy & Wing).
 */
import {
  describeOperation,
  operationsOf,
  type Call,
  type ClientOperation,
  type HistoryEvent,
  type Reply,
} from './events.ts';
import { runModel } from './run-model.ts';
import { staleReadProblems } from './stale-reads.ts';
import { checkLinearizable, type Explanation, type Operation, type WglLimits } from './wgl.ts';

export interface HistoryVerdict {
  readonly verdict: 'ok' | 'violation' | 'unknown';
  /**
   * One multi-line description per violation, and one line per run that could not be decided within
   * the limits.
   */
  readonly problems: readonly string[];
  readonly operations: number;
  /** Number of operations whose outcome is unknown. */
  readonly unknownOutcomes: number;
  /** Number of runs, each of which was checked as a separate object. */
  readonly runs: number;
  readonly visited: number;
}

/**
 * The operations on one run: those of one request key in one cell, or those of a run whose submit
 * is not in the history.
 */
interface Partition {
  readonly foreign: boolean;
  readonly operations: ClientOperation[];
}

/** Search limit per run. A simulation has hundreds of runs. */
const VISITED_MAX = 100_000;
/** Maximum number of operations printed in an explanation. */
const SHOWN_MAX = 12;

/** @throws SyntaxError if the events are not a well-formed history. */
export function checkHistory(
  events: readonly HistoryEvent[],
  limits: WglLimits = {},
): HistoryVerdict {
  const operations = operationsOf(events);
  const partitions = partition(operations);
  const problems = staleReadProblems(operations);
  const undecided: string[] = [];
  let visited = 0;
  for (const [name, { foreign, operations: own }] of partitions) {
    const telling = withoutIdle(own);
    const replaceable = own.some(({ call }) => call.type === 'submit' && call.replaceable === true);
    const cleansUp = own.some(({ call }) => call.type === 'submit' && call.cleansUp === true);
    const model = runModel({ foreign, replaceable, cleansUp });
    const result = checkLinearizable(model, telling.map(toOperation), {
      visitedMax: VISITED_MAX,
      ...limits,
    });
    visited += result.visited;
    if (result.verdict === 'violation') problems.push(explain(name, telling, result.explanation));
    if (result.verdict === 'unknown')
      undecided.push(
        `${name}: not decided after ${result.visited} configurations of ${telling.length} operations`,
      );
  }
  return {
    verdict: problems.length > 0 ? 'violation' : undecided.length > 0 ? 'unknown' : 'ok',
    problems: [...problems, ...undecided],
    operations: operations.length,
    unknownOutcomes: operations.filter(({ answer }) => answer === undefined).length,
    runs: partitions.size,
    visited,
  };
}

/**
 * Drops redundant operations whose outcome is unknown. Of those, only the first submit and the
 * first cancel are kept: repeating them has no further effect, and reads have none at all. Without
 * this, a client that retries for minutes would make the search intractable.
 */
function withoutIdle(operations: readonly ClientOperation[]): ClientOperation[] {
  const seen = new Set<Call['type']>();
  return operations.filter(({ call: { type }, answer }) => {
    if (answer !== undefined) return true;
    if ((type !== 'submit' && type !== 'cancel') || seen.has(type)) return false;
    seen.add(type);
    return true;
  });
}

function toOperation({ call, invokedAt, answer }: ClientOperation): Operation<Call, Reply> {
  return {
    input: call,
    invokedAt,
    outcome:
      answer === undefined ? undefined : { output: answer.reply, returnedAt: answer.returnedAt },
  };
}

/**
 * Returns the cell ID, which is the suffix of a run ID. Two cells may each accept the same request
 * (see src/core/cell/merge/DESIGN.md).
 */
function cellOf(run: string): string {
  return run.slice(run.indexOf('-') + 1);
}

function partition(operations: readonly ClientOperation[]): Map<string, Partition> {
  const partitions = new Map<string, Partition>();
  const ofRun = new Map<string, string>();
  const ofKey = new Map<string, Set<string>>();
  for (const { call, answer } of operations) {
    if (call.type !== 'submit' || answer?.reply.type !== 'accepted') continue;
    const { run } = answer.reply;
    const name = `request ${call.key} in cell ${cellOf(run)}`;
    ofRun.set(run, name);
    ofKey.set(call.key, (ofKey.get(call.key) ?? new Set()).add(name));
    if (!partitions.has(name)) partitions.set(name, { foreign: false, operations: [] });
  }
  for (const operation of operations) {
    const { call, answer } = operation;
    if (call.type === 'submit') {
      const { reply } = answer ?? {};
      // An unanswered submit may have created any run of its key. If no client learned of such a
      // run, there is nothing to check.
      const names =
        reply?.type === 'accepted' ? [ofRun.get(reply.run)!] : (ofKey.get(call.key) ?? []);
      for (const name of names) partitions.get(name)!.operations.push(operation);
      continue;
    }
    const name = ofRun.get(call.run) ?? `run ${call.run}`;
    const found = partitions.get(name);
    if (found === undefined) partitions.set(name, { foreign: true, operations: [operation] });
    else found.operations.push(operation);
  }
  return partitions;
}

function explain(
  name: string,
  operations: readonly ClientOperation[],
  { prefix, state, blocked }: Explanation,
): string {
  const shown = prefix.slice(-SHOWN_MAX).map((i) => `    ${describeOperation(operations[i]!)}`);
  const left = prefix.length - shown.length;
  const end = operations[blocked]!.answer?.returnedAt ?? 0;
  const around = operations
    .filter((operation, i) => i !== blocked && !prefix.includes(i) && operation.invokedAt < end)
    .map((operation) => `    ${describeOperation(operation)}`);
  return [
    `${name}: not linearizable. This operation cannot be placed:`,
    `    ${describeOperation(operations[blocked]!)}`,
    `  after the longest valid order without it${left > 0 ? ` (showing the last ${shown.length} of ${prefix.length})` : ''}, which ends in the state: ${state}`,
    ...(shown.length > 0 ? shown : ['    nothing']),
    ...(around.length > 0 ? ['  other unplaced operations:', ...around.slice(0, SHOWN_MAX)] : []),
  ].join('\n');
}
