/**
 * A simulated client, which calls a node's runtime directly and records every request and reply.
 */
import { findRun } from '../../src/core/cell/state/accessors.ts';
import { hasConditions } from '../../src/core/cell/state/conditions.ts';
import { isRunFinal } from '../../src/core/cell/state/state.ts';
import type { RunPhase, RunSpec } from '../../src/core/cell/spec/types.ts';
import type { RunId, RunNumber } from '../../src/core/lib/ids.ts';
import type { SkeinError } from '../../src/errors.ts';
import type { RunEvent, RunView } from '../../src/runtime/api.ts';
import type { NodeRuntime } from '../../src/runtime/node-runtime.ts';
import type { SimNode } from '../sim-node.ts';
import type { Call, Reply } from './events.ts';
import type { Pending, Recorder } from './recorder.ts';
import { observeRun } from './run-seen.ts';

export interface KnownRun {
  readonly runId: RunId;
  readonly run: RunNumber;
}

/** A callback that receives either an error or a value. */
export type ReplyCallback<T> = (error: SkeinError | undefined, value?: T) => void;

export const CANCEL_REASON = 'the client changed its mind';

/** A recorded client. If the node is down, every method returns false and records nothing. */
export class SimClient {
  readonly name: string;
  readonly #recorder: Recorder;

  constructor(recorder: Recorder, name: string) {
    this.name = name;
    this.#recorder = recorder;
  }

  submit(
    node: SimNode,
    spec: RunSpec,
    key: string,
    told: ReplyCallback<KnownRun>,
    hasHungUp?: () => boolean,
  ): boolean {
    const replaceable = spec.concurrency === undefined ? {} : ({ replaceable: true } as const);
    const cleansUp = hasConditions(spec.modules) ? ({ cleansUp: true } as const) : {};
    return this.#at(
      node,
      { type: 'submit', key, ...replaceable, ...cleansUp },
      (runtime, pending) => {
        const done: Parameters<NodeRuntime['submit']>[2] = (error, value) => {
          if (hasHungUp?.() === true) return pending.lost('the client hung up');
          if (value === undefined) pending.lost(codeOf(error));
          else pending.returned({ type: 'accepted', run: value.runId, duplicate: value.duplicate });
          told(error, value);
        };
        runtime.submit(spec, key, done, undefined, hasHungUp);
      },
    );
  }

  /**
   * Reruns a run. The history records the rerun as an ordinary submit, and assumes that the run may
   * have a concurrency group and conditions.
   */
  rerun(
    node: SimNode,
    before: KnownRun,
    failedOnly: boolean,
    key: string,
    told: ReplyCallback<KnownRun>,
  ): boolean {
    const run = numberAt(node, before);
    if (run === undefined) return false;
    return this.#at(
      node,
      { type: 'submit', key, replaceable: true, cleansUp: true },
      (runtime, pending) => {
        runtime.rerun({ run, failedOnly, modules: [], requestKey: key }, (error, value) => {
          if (value === undefined) pending.lost(codeOf(error));
          else pending.returned({ type: 'accepted', run: value.runId, duplicate: value.duplicate });
          told(error, value);
        });
      },
    );
  }

  cancel(node: SimNode, known: KnownRun, told: ReplyCallback<void>): boolean {
    const run = numberAt(node, known);
    if (run === undefined) return false;
    return this.#at(node, { type: 'cancel', run: known.runId }, (runtime, pending) => {
      runtime.write({ type: 'cancel', run, reason: CANCEL_REASON }, (error) => {
        if (error === undefined) pending.returned({ type: 'cancelled' });
        else if (error.code === 'RUN_FINAL') pending.returned({ type: 'final' });
        else if (error.code === 'RUN_NOT_FOUND') pending.returned({ type: 'unknownRun' });
        else pending.lost(error.code);
        told(error);
      });
    });
  }

  read(node: SimNode, known: KnownRun, consistency: 'strong' | 'local'): boolean {
    const { runId } = known;
    if (numberAt(node, known) === undefined) return false;
    return this.#at(
      node,
      { type: 'read', run: runId, consistency, session: sessionOf(node) },
      (runtime, pending) => {
        runtime.read('run', runId, consistency === 'strong', readInto(pending));
      },
    );
  }

  /**
   * Waits for the run to end by following its events on this node.
   * @param requestKey If given, the wait also ends when the run has been removed.
   */
  result(node: SimNode, known: KnownRun, ended: () => void, requestKey?: string): boolean {
    const { runId } = known;
    const run = numberAt(node, known);
    if (run === undefined) return false;
    return this.#at(node, { type: 'result', run: runId }, (runtime, pending) => {
      const place = { runId, cell: runtime.cell, number: run, requestKey: requestKey ?? '' };
      const removed = (): void => {
        end();
        ended();
        pending.returned({ type: 'unknownRun' });
      };
      const listener = (events: readonly RunEvent[]): void => {
        const event = events.find(
          ({ type, phase }) => type === 'run' && isRunFinal(phase as RunPhase),
        );
        if (event === undefined) return;
        end();
        ended();
        pending.returned(
          observeRun({ phase: event.phase as RunPhase, reason: event.note, moduleList: [] }),
        );
      };
      const onRemoved = requestKey === undefined ? undefined : removed;
      const end = runtime.followers.follow(place, 0, listener, 'all', onRemoved);
    });
  }

  #at(
    { incarnation }: SimNode,
    call: Call,
    ask: (runtime: NodeRuntime, pending: Pending) => void,
  ): boolean {
    if (incarnation === undefined) return false;
    const pending = this.#recorder.invoke(this.name, call);
    const { process, runtime } = incarnation;
    // Once a merge starts, two cells can answer for one run, and each orders operations in its own
    // way. A reply from a cell other than the run's own is therefore recorded as an unknown
    // outcome.
    const returned = (reply: Reply): void =>
      isForeign(runtime, call) ? pending.lost('answered by another cell') : pending.returned(reply);
    process.run(() => ask(runtime, { ...pending, returned }));
    return true;
  }
}

/**
 * Returns the run's number on this node, or undefined if the node's cell has not imported the run.
 * See src/core/cell/merge/DESIGN.md.
 */
export function numberAt(
  { runtime, replica }: SimNode,
  { runId, run }: KnownRun,
): RunNumber | undefined {
  if (runtime === undefined) return undefined;
  if (runId.endsWith(`-${runtime.cell}`)) return run;
  return replica?.cell === runtime.cell ? findRun(replica.state, runId)?.number : undefined;
}

function isForeign(runtime: NodeRuntime, call: Call): boolean {
  // A cut-off side answers reads as the cell would that it has not founded yet.
  if (runtime.isCutOff && (call.type === 'read' || call.type === 'result')) return true;
  return call.type !== 'submit' && !call.run.endsWith(`-${runtime.cell}`);
}

/** Returns an identifier of the node's current process. */
function sessionOf(node: SimNode): string {
  return `${node.name}.${node.boot}`;
}

function readInto(pending: Pending): ReplyCallback<RunView> {
  return (error, value) => {
    if (value !== undefined) pending.returned(observeRun(value));
    else if (error?.code === 'RUN_NOT_FOUND') pending.returned({ type: 'unknownRun' });
    else pending.lost(codeOf(error));
  };
}

function codeOf(error: SkeinError | undefined): string {
  return error?.code ?? '';
}
