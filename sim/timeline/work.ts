/** Turns applied log entries into timeline lines about runs and modules. */
import { moduleName as nameOf } from '../../src/core/cell/state/accessors.ts';
import type { CellEvent, Command, ModuleSpec, Reply } from '../../src/core/cell/spec/types.ts';
import { shownNote, shownReason } from '../../src/core/cell/spec/sentences.ts';
import type { RunRecord } from '../../src/core/cell/state/state.ts';
import { CLAIMS_PER_BATCH_MAX, type Fence, type RunNumber } from '../../src/core/lib/ids.ts';
import type { Applied } from '../checkers/checker.ts';
import type { EventKind } from './events.ts';
import { readable } from './names.ts';

type ModuleEvent = Extract<CellEvent, { readonly type: 'module' }>;
type Say = (kind: EventKind, who: string, text: string) => void;

/** Formats a fence. `57.0` is the first claim in log entry 57. */
export function fenceText(fence: Fence): string {
  return `${Math.floor(fence / CLAIMS_PER_BATCH_MAX)}.${fence % CLAIMS_PER_BATCH_MAX}`;
}

/** Tracks the runs and claims of one cell. */
export class WorkTimeline {
  readonly #say: Say;
  /** The node that last claimed each module, by run and module. */
  readonly #holders = new Map<string, string>();
  readonly #nodeOfSession = new Map<number, string>();
  readonly #submittedAt = new Map<RunNumber, number>();

  constructor(say: Say) {
    this.#say = say;
  }

  applied(
    { node, command, reply, events }: Applied,
    now: number,
  ): { readonly claims: number; readonly results: number } {
    const runs = node.replica?.state.runs;
    const runOf = (number: RunNumber): RunRecord | undefined => runs?.get(number);
    const claimed: ModuleEvent[] = [];
    let results = 0;
    for (const event of events) {
      if (event.type === 'module' && event.phase === 'claimed' && command?.type !== 'sessionOpen')
        claimed.push(event);
      else if (event.type === 'module')
        results += this.#module(event, runOf(event.run), command, node.name);
      else this.#other(event, runOf, now, node.name);
    }
    if (claimed.length > 0) this.#claims(claimed, runOf, node.name);
    this.#refusals(command, reply, runOf, node.name);
    return { claims: claimed.length, results };
  }

  #claims(
    claimed: readonly ModuleEvent[],
    runOf: (run: RunNumber) => RunRecord | undefined,
    who: string,
  ): void {
    const byRun = new Map<string, string[]>();
    for (const event of claimed) {
      const run = runOf(event.run);
      const to =
        this.#nodeOfSession.get(event.session) ??
        readable(run?.modules[event.module]?.nodeId ?? `session ${event.session}`);
      const key = holderKey(event);
      const before = this.#holders.get(key);
      this.#holders.set(key, to);
      const how = before === undefined ? '' : before === to ? ', again' : `, moved from ${before}`;
      const text = `${moduleName(run, event.module)} → ${to} (fence ${fenceText(event.fence)}${how})`;
      byRun.set(runName(run, event), [...(byRun.get(runName(run, event)) ?? []), text]);
    }
    for (const [run, modules] of byRun)
      this.#say('plan', who, `plans ${run}: ${modules.join(', ')}`);
  }

  /**
   * Reports a module event.
   * @returns 1 if it is a recorded result, otherwise 0.
   */
  #module(
    event: ModuleEvent,
    run: RunRecord | undefined,
    command: Command | undefined,
    who: string,
  ): 0 | 1 {
    const name = `${runName(run, event)}: ${moduleName(run, event.module)}`;
    const on = this.#holders.get(holderKey(event)) ?? 'no node';
    const note = event.note === '' ? '' : `: ${readable(shownNote(event.note))}`;
    switch (event.phase) {
      // The separate `expanded` event reports the number of items.
      case 'expanded':
        return 0;
      case 'succeeded':
        this.#say(
          'result',
          who,
          `${name} succeeded on ${readable(run?.modules[event.module]?.nodeId ?? on)} (fence ${fenceText(event.fence)})`,
        );
        return 1;
      case 'failed':
        this.#say(
          'result',
          who,
          `${name} failed on ${on} (fence ${fenceText(event.fence)})${note}`,
        );
        return 1;
      case 'claimed':
        this.#holders.set(holderKey(event), this.#nodeOfSession.get(event.session) ?? on);
        this.#say(
          'plan',
          who,
          `${name} stays with ${this.#holders.get(holderKey(event))} in its new session (fence ${fenceText(event.fence)})`,
        );
        return 0;
      case 'ready':
        // A module that is ready for the first time gets no timeline line, because the line for its
        // claim follows immediately.
        if (event.fence !== 0)
          this.#say(
            command?.type === 'results' ? 'result' : 'plan',
            who,
            `${name} is requeued from ${on} (fence ${fenceText(event.fence)})${note}`,
          );
        return 0;
      case 'cancelled':
      case 'skipped':
        this.#say('detail', who, `${name} ${event.phase}${note}`);
        return 0;
      case 'waiting':
        return 0;
    }
  }

  #other(
    event: Exclude<CellEvent, ModuleEvent>,
    runOf: (run: RunNumber) => RunRecord | undefined,
    now: number,
    who: string,
  ): void {
    switch (event.type) {
      case 'expanded': {
        const run = runOf(event.run);
        this.#say(
          'run',
          who,
          `${runName(run, event)}: ${moduleName(run, event.module)} has ${event.count} items`,
        );
        return;
      }
      case 'runSubmitted': {
        const run = runOf(event.run);
        this.#submittedAt.set(event.run, now);
        this.#say(
          'run',
          who,
          `${runName(run, event)} accepted: ${describeModules(run?.spec.modules ?? [])}`,
        );
        return;
      }
      case 'runFinal': {
        const since = this.#submittedAt.get(event.run);
        const run = runOf(event.run);
        const reason =
          run === undefined || run.reason === '' ? '' : `: ${readable(shownReason(run.reason))}`;
        this.#say(
          'run',
          who,
          `${runName(run, event)} ${event.phase}${since === undefined ? '' : ` after ${((now - since) / 1000).toFixed(2)} s`}${reason}`,
        );
        return;
      }
      case 'sessionOpened':
        this.#nodeOfSession.set(event.session, readable(event.node));
        return;
      case 'sessionClosed':
        this.#say(
          event.reason === 'superseded' ? 'detail' : 'note',
          who,
          `closes the session of ${readable(event.node)} (${event.reason})`,
        );
        return;
      case 'claimEnded':
        this.#say('detail', who, `claim ${fenceText(event.fence)} ended: ${event.why}`);
        return;
      case 'nodeDrain':
        this.#say(
          'note',
          who,
          `${readable(event.node)} ${event.on ? 'is drained' : 'is undrained'}`,
        );
        return;
      case 'closed':
        this.#say('members', who, `cell closed; merged into ${event.senior.slice(0, 8)}`);
        return;
      case 'runPaused':
        this.#say(
          'run',
          who,
          `${runName(runOf(event.run), event)} ${event.on ? 'is paused' : 'is resumed'}`,
        );
        return;
      case 'hedge':
        this.#say(
          'detail',
          who,
          `module ${event.module} of ${runName(runOf(event.run), event)}: ${event.on ? 'hedge started' : 'one of its two executions ended'}, claim ${fenceText(event.fence)}`,
        );
        return;
      case 'queuePaused':
        this.#say('note', who, `the queue ${event.on ? 'is paused' : 'is resumed'}`);
        return;
      case 'checkpointed':
        this.#say(
          'detail',
          who,
          `${runName(runOf(event.run), event)}: a checkpoint of ${moduleName(runOf(event.run), event.module)} is recorded`,
        );
        return;
      case 'awaitingCopies':
        this.#say(
          'detail',
          who,
          `${runName(runOf(event.run), event)}: outputs of ${moduleName(runOf(event.run), event.module)} are being replicated; its resources are released`,
        );
        return;
      case 'streamed':
        return;
      case 'runTurn':
        this.#say(
          'detail',
          who,
          `${runName(runOf(event.run), event)} is next in its concurrency group`,
        );
        return;
      case 'runAdopted':
      case 'rivals':
      case 'taskPauses':
      case 'jobStored':
      case 'jobDropped':
      case 'runDemoted':
      case 'runRetired':
        return;
    }
  }

  /** Reports rejected results, such as those with a stale fence. */
  #refusals(
    command: Command | undefined,
    reply: Reply | undefined,
    runOf: (run: RunNumber) => RunRecord | undefined,
    who: string,
  ): void {
    if (command?.type !== 'results' || reply?.type !== 'results') return;
    for (const [position, { run, module, fence }] of command.items.entries()) {
      const verdict = reply.verdicts[position];
      if (verdict === 'accepted' || verdict === undefined) continue;
      const record = runOf(run);
      this.#say(
        verdict === 'stale' ? 'result' : 'detail',
        who,
        `${runName(record, { run })}: ${moduleName(record, module)}: result under fence ${fenceText(fence)} rejected (${verdict})`,
      );
    }
  }
}

function holderKey({ run, module }: { readonly run: RunNumber; readonly module: number }): string {
  return `${run}/${module}`;
}

/** Formats a run's name and short ID, as in `pipeline-2#3f`. */
export function runName(
  run: RunRecord | undefined,
  { run: number }: { readonly run: RunNumber },
): string {
  return run === undefined ? `run ${number}` : `${run.spec.name}#${run.shortId}`;
}

function moduleName(run: RunRecord | undefined, module: number): string {
  const record = run?.modules[module];
  return record === undefined ? `module ${module}` : nameOf(record);
}

function describeModules(modules: readonly ModuleSpec[]): string {
  const effectful = modules.filter((module) => module.effectful).map(({ name }) => name);
  const count = modules.length === 1 ? '1 module' : `${modules.length} modules`;
  return effectful.length === 0 ? count : `${count}, effectful ${effectful.join(' ')}`;
}
