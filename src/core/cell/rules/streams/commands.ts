/** The commands `stream`, `delivered` and `outOfSpace`. See ../../streams/DESIGN.md. */
import { isDelivered } from '../../state/files/delivery.ts';
import { failList } from '../lists/revise.ts';
import { maybeEndRun } from '../endings/end-run.ts';
import { moduleEvent } from '../endings/close-module.ts';
import { isEnding } from '../run-deadline.ts';
import type { CommandOf } from '../../spec/commands.ts';
import type { CellEvent } from '../../spec/events.ts';
import { ok, rejected, type Applied } from '../../spec/reply.ts';
import { sentence } from '../../spec/sentences.ts';
import { moduleName } from '../../state/accessors.ts';
import { editRun, setPhase } from '../../state/mutate.ts';
import { countOf, type CellState, type ModuleRecord, type RunRecord } from '../../state/state.ts';
import { roundBytesMin } from '../../streams/limits.ts';
import { markDelivered } from '../../streams/marks.ts';
import {
  canStream,
  outputsOfPublisher,
  streamedOutputs,
  type StreamedOutput,
} from '../../streams/receivers.ts';
import { backlogOf, fillsWindow, hasUncheckedOutputs } from '../../streams/window.ts';

export const streamRules = { stream, delivered, outOfSpace };

export function streamEvent(state: CellState, run: RunRecord): CellEvent {
  return { type: 'streamed', run: run.number, runId: run.runId, at: state.now };
}

/** Makes a run stream until it ends. */
export function startStreaming(state: CellState, run: RunRecord, events: CellEvent[]): void {
  if (run.streams) return;
  editRun(state, run).streams = true;
  events.push(streamEvent(state, run));
}

/** Whether the command `stream` would do anything for a run that already streams. */
export function hasDueWork(state: CellState, run: RunRecord): boolean {
  return duePublishers(state, run).length + abandonedProducers(run).length > 0;
}

/** Makes a run stream, begins the rounds that are due, and stops the items that nobody would publish. */
function stream(state: CellState, { run: number, itemsMax }: CommandOf<'stream'>): Applied {
  const run = state.runs.get(number);
  const events: CellEvent[] = [];
  if (run === undefined || !canStream(run)) return { reply: ok, events };
  startStreaming(state, run, events);
  if (run.itemsMax !== itemsMax) {
    editRun(state, run).itemsMax = itemsMax;
    events.push(streamEvent(state, run));
  }
  for (const publisher of duePublishers(state, run)) {
    setPhase(state, publisher, 'ready', publisher.notBefore > state.now ? publisher : '');
    events.push(moduleEvent(state, publisher));
  }
  for (const { producer, publisher } of abandonedProducers(run)) {
    const template = run.modules[producer]!;
    const message = sentence('publisherFailed', { module: moduleName(run.modules[publisher]!) });
    if (template.phase === 'expanded') failList(state, template, message, events);
  }
  maybeEndRun(state, run, events);
  return { reply: ok, events };
}

/** Returns the publishers that wait for a dependency, and already have enough to publish. */
function duePublishers(state: CellState, run: RunRecord): ModuleRecord[] {
  if (isEnding(run)) return [];
  const positions = new Set(streamedOutputs(run.spec).map(({ publisher }) => publisher));
  return Array.from(positions, (position) => run.modules[position]!).filter((publisher) => {
    if (publisher.phase !== 'waiting' || publisher.waitingOn === 0) return false;
    const outputs = outputsOfPublisher(publisher);
    // The items whose files are gone from the share should run again beside the others.
    if (hasUncheckedOutputs(state, run, outputs)) return true;
    const { items, bytes } = backlogOf(state, run, outputs);
    if (items === 0 || bytes >= roundBytesMin(run)) return items > 0;
    // If nothing runs, even these few bytes may be the space that the next item lacks.
    return (
      (bytes > 0 && countOf(run, 'claimed') === 0) || fillsWindow(state, run, backlogOf(state, run))
    );
  });
}

function abandonedProducers(run: RunRecord): StreamedOutput[] {
  return streamedOutputs(run.spec).filter(
    ({ producer, publisher }) =>
      run.modules[publisher]!.phase === 'failed' && run.modules[producer]!.phase === 'expanded',
  );
}

/**
 * Records that the client has saved the results of these items, and makes their run stream. It also
 * applies to a finished run, whose last results `--resume` collects.
 */
function delivered(state: CellState, { run: number, items }: CommandOf<'delivered'>): Applied {
  const run = state.runs.get(number);
  if (run === undefined) return rejected('RUN_NOT_FOUND', `run ${number} does not exist`);
  if (run.spec.delivers !== true)
    return rejected('REQUEST_INVALID', `no client receives the results of run ${run.shortId}`);
  editRun(state, run).streams = true;
  for (const { module, hasSucceeded } of items) {
    const item = run.modules[module];
    if (item === undefined || item.item === -1 || item.outcome === null) continue;
    // A merge can overrule a failure, and the client does not have the files of that success.
    if (item.phase !== (hasSucceeded ? 'succeeded' : 'failed') || isDelivered(item)) continue;
    markDelivered(state, item, Object.keys(item.outcome.files ?? {}));
  }
  const events = [streamEvent(state, run)];
  maybeEndRun(state, run, events);
  return { reply: ok, events };
}

/** Fails a list whose items find no space. If one has started since, the command is out of date. */
function outOfSpace(
  state: CellState,
  { run: number, module, reason }: CommandOf<'outOfSpace'>,
): Applied {
  const run = state.runs.get(number);
  const template = run?.modules[module];
  const events: CellEvent[] = [];
  if (run === undefined || template?.phase !== 'expanded' || countOf(run, 'claimed') > 0)
    return { reply: ok, events };
  failList(state, template, reason, events);
  maybeEndRun(state, run, events);
  return { reply: ok, events };
}
