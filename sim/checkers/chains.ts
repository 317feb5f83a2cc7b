/**
 * Checks chains of reruns. The simulated users say which runs form a chain and what they asked for,
 * and the executors say what started and succeeded. The log is consulted only for exemptions.
 *
 * @invariant S194 An effectful module or item that has succeeded does not start in another run of
 *   its chain, unless the user asked for that.
 */
import { moduleName } from '../../src/core/cell/state/accessors.ts';
import { CANCELLED, FAILURE } from '../../src/core/cell/state/conditions.ts';
import type { CellId, RunId } from '../../src/core/lib/ids.ts';
import type { Execution } from '../../src/ports/executor.ts';
import type { ExecutionRecord } from '../ledger.ts';
import type { Applied, Checker, Report } from './checker.ts';
import type { ExemptionOf } from './exemptions.ts';
import type { Confirmations } from './merge/confirmations.ts';
import { positionOf, type Knowledge, type Position } from './merge/knowledge.ts';

/** A submit, a rerun or a resume. Each side of a partition may have created a run for it. */
interface Request {
  /** The requests of its chain, including itself. */
  readonly chain: Request[];
  readonly isWhole: boolean;
  /** Its place in the order in which requests were first accepted, or 0. */
  order: number;
  /** The cells that have accepted it. */
  readonly cells: Set<CellId>;
  /** The successes of its chain that the cell knew when it accepted the request. */
  readonly known: Set<Position>;
  /** Where each success of its modules was first recorded, by the name of the module. */
  readonly recorded: Map<string, Position>;
  /** The executions of its effectful modules, by module and item. */
  readonly effects: Map<string, Effect[]>;
  /** Judges the starts in other runs while a module was running, once its success is recorded. */
  readonly overlaps: Map<string, (() => void)[]>;
}

interface Effect {
  readonly record: ExecutionRecord;
  /** What its dependencies gave it, or undefined if one of them had not succeeded. */
  readonly inputs: string | undefined;
}

export class ChainChecker implements Checker {
  readonly #report: Report;
  readonly #knowledge: Knowledge;
  readonly #confirmations: Confirmations;
  readonly #byKey = new Map<string, Request>();
  readonly #byRun = new Map<RunId, Request>();
  #accepted = 0;

  constructor(report: Report, knowledge: Knowledge, confirmations: Confirmations) {
    this.#report = report;
    this.#knowledge = knowledge;
    this.#confirmations = confirmations;
  }

  /**
   * Records that a user is about to rerun or resume a run.
   * @param what The `whole` run, or the `rest` that has not succeeded.
   */
  requested(key: string, named: RunId, what: 'whole' | 'rest'): void {
    if (!this.#byKey.has(key))
      this.#add(key, this.#byRun.get(named)?.chain ?? [], what === 'whole');
  }

  applied(applied: Applied): void {
    const { node, cell, events, first, inherited = [] } = applied;
    const state = node.replica?.state;
    if (!first || state === undefined) return;
    for (const { runId, requestKey } of inherited) {
      const request = this.#of(requestKey);
      this.#byRun.set(runId, request);
      // A takeover accepts the requests that the former leader could not commit.
      if (request.order === 0 && applied.command?.type !== 'adopt') this.#accept(request, cell);
    }
    for (const event of events) {
      if (event.type !== 'runSubmitted' && event.type !== 'module') continue;
      const run = state.runs.get(event.run);
      if (run === undefined) continue;
      const request = this.#of(run.requestKey);
      this.#byRun.set(run.runId, request);
      if (event.type === 'runSubmitted') {
        if (!inherited.includes(run)) this.#accept(request, cell);
        continue;
      }
      const module = run.modules[event.module];
      if (event.phase !== 'succeeded' || module === undefined || request.effects.size === 0)
        continue;
      const name = moduleName(module);
      if (request.recorded.has(name)) continue;
      request.recorded.set(name, positionOf(applied));
      for (const judge of request.overlaps.get(name) ?? []) judge();
    }
  }

  /** Called when any module starts. */
  executed(execution: Execution, record: ExecutionRecord): void {
    const { runId, spec, item } = execution;
    const request = this.#byRun.get(runId);
    if (!spec.effectful || request === undefined) return;
    const work = `${spec.name} ${JSON.stringify(item?.file?.cid ?? item?.value ?? null)}`;
    const effect = { record, inputs: inputsOf(execution) };
    for (const other of request.chain) {
      if (other === request) continue;
      for (const earlier of other.effects.get(work) ?? []) {
        const judge = (): void => {
          if (!earlier.record.ok) return;
          this.#report(
            'S194',
            `${spec.name} started in run ${runId}, although its earlier execution in run ${earlier.record.runId} of the same chain succeeded`,
            exemptionOf(execution, request, other, earlier) ??
              (this.#isExcused(record, other, earlier) ? 'confirmed-off' : undefined),
          );
        };
        if (earlier.record.end !== 'running') judge();
        else other.overlaps.set(spec.name, [...(other.overlaps.get(spec.name) ?? []), judge]);
      }
    }
    request.effects.set(work, [...(request.effects.get(work) ?? []), effect]);
  }

  /** Whether a confirmation let the execution's cell continue without knowing of the success. */
  #isExcused(record: ExecutionRecord, other: Request, success: Effect): boolean {
    const position = other.recorded.get(record.name);
    if (position === undefined) return false;
    const cell = this.#confirmations.cellOf(record);
    return this.#confirmations.excusesRepeat(cell, { ...position, at: success.record.endedAt });
  }

  #accept(request: Request, cell: CellId): void {
    request.order ||= ++this.#accepted;
    request.cells.add(cell);
    for (const { recorded } of request.chain)
      for (const position of recorded.values())
        if (this.#knowledge.knows(cell, position)) request.known.add(position);
  }

  #of(key: string): Request {
    return this.#byKey.get(key) ?? this.#add(key, [], false);
  }

  #add(key: string, chain: Request[], isWhole: boolean): Request {
    const request: Request = {
      chain,
      isWhole,
      order: 0,
      cells: new Set(),
      known: new Set(),
      recorded: new Map(),
      effects: new Map(),
      overlaps: new Map(),
    };
    chain.push(request);
    this.#byKey.set(key, request);
    return request;
  }
}

/** @param success The successful execution of the same work, for the request `other`. */
function exemptionOf(
  execution: Execution,
  request: Request,
  other: Request,
  success: Effect,
): ExemptionOf<'S194'> | undefined {
  const { name, condition } = execution.spec;
  const firstOrder = Math.min(request.order, other.order);
  if (request.chain.some(({ isWhole, order }) => isWhole && order > firstOrder)) return 'explicit';
  if (request.isWhole) return 'explicit';
  if (((condition?.under ?? 0) & (FAILURE | CANCELLED)) !== 0) return 'clean-up';
  if (success.inputs === undefined || success.inputs !== inputsOf(execution))
    return 'changed-inputs';
  const cells = new Set([...request.cells, ...other.cells]);
  const position = other.recorded.get(name);
  if (position === undefined) return 'lost-result';
  const isKnown = request.cells.size === 1 && request.known.has(position);
  if (!isKnown && cells.add(position.cell).size > 1) return 'partition';
  return undefined;
}

function inputsOf({ needs, needEnds = {}, inputs }: Execution): string | undefined {
  const hasFailure = Object.values(needEnds).some(({ outcome }) => outcome !== 'success');
  return hasFailure ? undefined : JSON.stringify([needs, inputs]);
}
