/**
 * Selects the cell events that are visible to watchers of runs, and converts them to `RunEvent`.
 */
import { moduleName, specOf } from '../../../core/cell/state/accessors.ts';
import { titleField } from '../../../core/cell/state/names/item-names.ts';
import type { CellState, ModuleRecord, RunRecord } from '../../../core/cell/state/state.ts';
import type { CellEvent, RunPhase } from '../../../core/cell/spec/types.ts';
import { shownNote, shownReason } from '../../../core/cell/spec/sentences.ts';
import { formatCount } from '../../../core/text/count.ts';
import type { RunEvent } from '../../api.ts';
import { nodeName, shownPhase } from '../views/views.ts';
import { isOpen } from '../../../core/cell/waits/status.ts';
import { waitText } from '../../../core/plan/explain/waits.ts';
import { waitsForField } from '../../waits/views.ts';
import { isQueued, isUnstarted } from '../../../core/cell/state/scheduling/queued-ahead.ts';
import { inUserTerms } from '../../../core/cell/state/names/exec-names.ts';
import { reportedNote } from '../../../core/cell/state/names/titled-note.ts';
import { runOrJob } from '../../../core/cell/job-views/view.ts';

type EventOfRun = Extract<
  CellEvent,
  { type: 'runSubmitted' | 'runPaused' | 'runTurn' | 'runFinal' }
>;
type EventOfModule = Extract<CellEvent, { type: 'module' | 'expanded' | 'hedge' }>;
export type VisibleEvent = EventOfRun | EventOfModule;

export function isVisibleEvent(event: CellEvent): event is VisibleEvent {
  switch (event.type) {
    case 'module':
      // A queued claim is still shown as ready, and has another event when it starts.
      return !isQueuedEvent(event);
    case 'expanded':
    case 'hedge':
    case 'runSubmitted':
    case 'runPaused':
    case 'runTurn':
    case 'runFinal':
      return true;
    default:
      return false;
  }
}

function isQueuedEvent({ phase, attempt }: Extract<CellEvent, { type: 'module' }>): boolean {
  return phase === 'claimed' && attempt === 0;
}

/**
 * Converts a cell event into the `RunEvent` that watchers receive.
 * @param state The state at delivery time, which may be several log entries after the event.
 */
export function runEvent(sequence: number, event: VisibleEvent, state: CellState): RunEvent {
  const run = runOrJob(state, event.run);
  let said: Said;
  let title: string | undefined;
  if (event.type === 'module' || event.type === 'expanded' || event.type === 'hedge') {
    const record = run?.modules[event.module];
    const module = record === undefined ? String(event.module) : moduleName(record);
    said = saidOfModule(event, module, record, state);
    title = record && titleField(record).title;
  } else said = saidOfRun(event, run);
  // Spreading `said` would take several times as long, and a run has three events per module.
  return {
    sequence,
    at: event.at,
    runId: event.runId,
    runName: run?.spec.name ?? '',
    items: said.items ?? null,
    printed: said.printed ?? false,
    type: said.type,
    phase: said.phase,
    module: said.module,
    node: said.node,
    attempt: said.attempt,
    fence: said.fence,
    durationMs: said.durationMs,
    note: said.note,
    ...(title !== undefined && { title }),
    ...(said.hasSummary && { hasSummary: true }),
    ...(said.waitsFor !== undefined && { waitsFor: said.waitsFor }),
  };
}

type Said = Omit<
  RunEvent,
  'sequence' | 'at' | 'runId' | 'runName' | 'title' | 'items' | 'printed'
> &
  Partial<Pick<RunEvent, 'items' | 'printed'>>;

function saidOfRun(event: EventOfRun, run: RunRecord | undefined): Said {
  const isPause = event.type === 'runPaused' && event.on;
  return {
    type: 'run',
    phase: phaseOf(event, run),
    module: '',
    node: '',
    attempt: 0,
    fence: 0,
    durationMs: 0,
    note: isPause ? (run?.paused?.reason ?? '') : inUserTerms(run, shownReason(run?.reason ?? '')),
  };
}

function phaseOf(event: EventOfRun, run: RunRecord | undefined): RunPhase {
  if (event.type === 'runFinal') return event.phase;
  if (event.type === 'runSubmitted') return 'queued';
  if (event.type === 'runTurn') return run?.phase ?? 'queued';
  return event.on ? 'paused' : run?.startedAt === 0 ? 'queued' : 'running';
}

function saidOfModule(
  event: EventOfModule,
  module: string,
  record: ModuleRecord | undefined,
  state: CellState,
): Said {
  if (event.type === 'expanded')
    return {
      type: 'module',
      phase: shownPhase('expanded', record),
      module,
      node: '',
      attempt: 0,
      fence: 0,
      durationMs: 0,
      note: formatCount(event.count, 'item'),
      items: event.count,
    };
  const node = nodeName(state, state.sessions.get(event.session)?.nodeId ?? record?.nodeId ?? '');
  if (event.type === 'hedge') {
    const what = event.on ? 'a second copy was started' : 'one of two copies ended';
    return {
      type: 'copy',
      phase: 'running',
      module,
      node,
      attempt: record?.attempt ?? 0,
      fence: event.fence,
      durationMs: 0,
      note: event.note === '' ? what : `${what}: ${shownNote(event.note)}`,
    };
  }
  const outcome = record?.outcome ?? undefined;
  return {
    type: 'module',
    phase: shownPhase(event.phase, record),
    module,
    node: event.attempt === 0 && record !== undefined && isUnstarted(record) ? '' : node,
    attempt: event.attempt,
    fence: event.fence,
    durationMs: outcome?.durationMs ?? 0,
    note: record === undefined ? shownNote(event.note) : reportedNote(record.run, event.note),
    printed:
      outcome !== undefined &&
      (outcome.tail !== '' || (outcome.log ?? outcome.packedLog) !== undefined),
    ...(outcome?.log?.summary && { hasSummary: true }),
    ...(event.phase === 'waiting' &&
      record !== undefined &&
      isOpen(record) && { note: waitText(record), ...waitsForField(record) }),
  };
}

/** Yields events that describe the current state of a run. */
export function* eventsOf(run: RunRecord): Generator<VisibleEvent> {
  const base = { runId: run.runId, run: run.number };
  yield { type: 'runSubmitted', ...base, at: run.submittedAt };
  for (const module of run.modules) {
    // In a later generation, a watcher may have seen the module end.
    if (module.phase === 'waiting' && module.generation === 1 && specOf(module).wait === undefined)
      continue;
    const expansion = run.expansions.get(module.index);
    if (expansion !== undefined)
      yield {
        type: 'expanded',
        ...base,
        module: module.index,
        first: expansion.first,
        count: expansion.count,
        at: module.startedAt,
      };
    if (module.phase === 'expanded') continue;
    const at = module.finishedAt !== 0 ? module.finishedAt : module.startedAt;
    yield {
      type: 'module',
      ...base,
      module: module.index,
      phase: isQueued(module) ? 'ready' : module.phase,
      fence: module.fence,
      session: module.session,
      attempt: module.attempt,
      at,
      note: module.note,
    };
    if (module.hedge !== null)
      yield {
        type: 'hedge',
        ...base,
        module: module.index,
        on: true,
        fence: module.hedge.fence,
        session: module.hedge.session,
        at: module.hedge.startedAt,
        note: '',
      };
  }
  if (run.paused !== null) yield { type: 'runPaused', ...base, on: true, at: run.paused.at };
  yield* finalEventOf(run);
}

/** Yields the run's final event, if it has finished. */
export function* finalEventOf(run: RunRecord): Generator<VisibleEvent> {
  const { runId, number, phase, finishedAt } = run;
  if (finishedAt !== 0) yield { type: 'runFinal', runId, run: number, phase, at: finishedAt };
}
