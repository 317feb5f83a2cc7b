/**
 * Displays a followed run: as a live block on a terminal, as plain lines in a pipe, or as JSON
 * events.
 */
import type { RunEventJson, RunProgressJson } from '../../http/views/events.ts';
import type { RunJson } from '../../http/views/runs.ts';
import { oneLine, painter } from './format.ts';
import { hasColour, line, type CliIo } from '../io.ts';
import { printData } from './output.ts';
import { hedgeLine, liveBlock, openingLine, progressLine, transitionLine } from './render.ts';
import type { RunTracker, Transition } from '../client/following/tracker.ts';
import { PreparationLines } from './preparation-lines.ts';

export interface FollowPrinter {
  /**
   * Called once, after the run has been fetched.
   * @param loops The names of the `foreach` and matrix modules.
   */
  begin(view: RunJson, tracker: RunTracker, loops: readonly string[]): void;
  /**
   * Called when a module changes phase. `event` is undefined if the change was derived from the
   * full run view.
   */
  changed(transition: Transition, event: RunEventJson | undefined): void;
  /** Called for an event of the run as a whole. */
  runEvent(event: RunEventJson): void;
  /** Called when a hedged execution of a module starts, or when one of its two executions ends. */
  copy(event: RunEventJson): void;
  /**
   * Called with the reason why no module can be scheduled, or '' once one can.
   * @param isNews Whether the cause has changed, and not just its duration.
   */
  waits(why: string, isNews: boolean): void;
  /**
   * Called with a notice while the node or its quorum is unreachable, and with '' afterwards.
   * @param isNews Whether the cause has changed, and not just its countdown.
   */
  outage(notice: string, isNews: boolean): void;
  /** Called with each report on the progress of the running modules. */
  progress?(report: RunProgressJson): void;
  /** Called when the run is paused or resumed. */
  paused(on: boolean, reason: string): void;
  /** Called with a message that should stay on the screen. */
  notice(text: string): void;
  /** Stops all updates and leaves only plain text on the terminal. */
  end(): void;
}

const REPAINT_MS = 100;
const TICK_MS = 1000;
const PROGRESS_MS = 30_000;

export function followPrinter(
  io: CliIo,
  format: 'live' | 'lines' | 'jsonl' | 'silent',
): FollowPrinter {
  switch (format) {
    case 'live':
      return livePrinter(io);
    case 'lines':
      return linePrinter(io);
    case 'jsonl':
      return eventPrinter(io);
    case 'silent':
      return silentPrinter;
  }
}

const silentPrinter: FollowPrinter = {
  begin() {},
  changed() {},
  runEvent() {},
  copy() {},
  waits() {},
  outage() {},
  paused() {},
  notice() {},
  end() {},
};

function eventPrinter(io: CliIo): FollowPrinter {
  const print = (event: RunEventJson | undefined): void => {
    if (event !== undefined) printData(io, 'jsonl', event);
  };
  return {
    ...silentPrinter,
    changed: (_transition, event) => print(event),
    runEvent: print,
    copy: print,
  };
}

function linePrinter(io: CliIo): FollowPrinter {
  const paint = painter(hasColour(io, io.stdout));
  let known: RunTracker | undefined;
  let heartbeat: NodeJS.Timeout | undefined;
  const preparation = new PreparationLines();
  return {
    ...silentPrinter,
    begin(view, tracker, loops) {
      known = tracker;
      line(io.stdout, openingLine(view, loops));
      heartbeat = setInterval(() => line(io.stdout, progressLine(tracker, io.now())), PROGRESS_MS);
      heartbeat.unref();
    },
    changed(transition) {
      const text = known && transitionLine(known, transition, paint);
      if (text === undefined) return;
      line(io.stdout, text);
      heartbeat?.refresh();
    },
    copy: (event) => known !== undefined && line(io.stdout, hedgeLine(known, event, paint)),
    progress(report) {
      const text = preparation.next(report, io.now());
      if (text !== undefined) line(io.stderr, text);
    },
    waits(why, isNews) {
      if (why !== '' && isNews) line(io.stdout, `waiting: ${why}`);
    },
    outage(notice, isNews) {
      if (isNews) line(io.stderr, notice === '' ? 'The cluster is reachable again.' : notice);
    },
    paused: (on, reason) => line(io.stdout, pausedWords(on, reason)),
    notice: (text) => line(io.stderr, text),
    end: () => clearInterval(heartbeat),
  };
}

function pausedWords(on: boolean, reason: string): string {
  return on
    ? `paused${reason === '' ? '' : ` (${oneLine(reason)})`}: no new modules start until the run is resumed`
    : 'resumed';
}

/**
 * Returns a printer that keeps the running modules in a repainted block, below the lines for
 * finished modules.
 */
function livePrinter(io: CliIo): FollowPrinter {
  const paint = painter(hasColour(io, io.stdout));
  const block = io.stdout.liveBlock();
  let known: { readonly view: RunJson; readonly tracker: RunTracker } | undefined;
  let repaint: NodeJS.Timeout | undefined;
  let ticks: NodeJS.Timeout | undefined;
  let waiting = '';
  let outage = '';
  const draw = (): void => {
    clearTimeout(repaint);
    repaint = undefined;
    if (known === undefined) return;
    const modules = liveBlock(known.view, known.tracker, io.now(), paint, waiting);
    block.paint(outage === '' ? modules : `${modules}\n  ${paint('yellow', `! ${outage}`)}`);
  };
  const soon = (): void => void (repaint ??= setTimeout(draw, REPAINT_MS));
  return {
    begin(view, tracker) {
      known = { view, tracker };
      ticks = setInterval(draw, TICK_MS);
      draw();
    },
    changed(transition) {
      const text = known && transitionLine(known.tracker, transition, paint);
      const { phase } = transition.module;
      if (text !== undefined && phase !== 'claimed' && phase !== 'running') block.persist(text);
      soon();
    },
    runEvent: soon,
    copy(event) {
      if (known !== undefined) block.persist(hedgeLine(known.tracker, event, paint));
      soon();
    },
    waits(why) {
      waiting = why;
      soon();
    },
    outage(notice) {
      outage = notice;
      soon();
    },
    paused(on, reason) {
      block.persist(pausedWords(on, reason));
      soon();
    },
    notice(text) {
      block.persist(text);
      soon();
    },
    end() {
      clearInterval(ticks);
      clearTimeout(repaint);
      block.end();
    },
  };
}
