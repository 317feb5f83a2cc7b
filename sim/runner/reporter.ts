/**
 * Produces the output that the user requested: a live timeline, the last lines before a violation,
 * or an HTML report.
 */
import { accessSync, constants, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { stdout } from '../../src/terminal/standard-streams.ts';
import type { MainArguments } from './arguments.ts';
import type { Cluster, Violation } from '../cluster.ts';
import { renderPage } from '../html/page.ts';
import { Recording, type PageOutcome, type PageTitle } from '../html/recording.ts';
import { isQuiet } from '../timeline/events.ts';
import { formatEvent, LastEvents, legend } from '../timeline/format.ts';
import { Timeline } from '../timeline/timeline.ts';

type Wishes = Pick<MainArguments, 'trace' | 'html' | 'lines'>;

/**
 * Checks that the report can be written, before a long simulation starts.
 * @throws Error if it cannot.
 */
export function checkPageFile(option: string, file: string): void {
  const folder = path.dirname(path.resolve(file));
  try {
    accessSync(folder, constants.W_OK);
  } catch (error) {
    throw new Error(
      `${option} ${file}: the directory ${folder} ${(error as NodeJS.ErrnoException).code === 'ENOENT' ? 'does not exist' : 'is not writable'}`,
      { cause: error },
    );
  }
  if (statSync(file, { throwIfNoEntry: false })?.isDirectory() === true)
    throw new Error(`${option} ${file}: expected a file, found a directory`);
}

export class SimReporter {
  readonly #wishes: Wishes;
  readonly #title: PageTitle;
  readonly #print: (text: string) => void;
  readonly #last: LastEvents;
  readonly #colour = stdout.isTTY && process.env['NO_COLOR'] === undefined;
  #recording: Recording | undefined;

  constructor(wishes: Wishes, title: PageTitle, print: (text: string) => void) {
    this.#wishes = wishes;
    this.#title = title;
    this.#print = print;
    this.#last = new LastEvents(wishes.lines);
  }

  /**
   * Starts observing a cluster, either before the simulation or later with `originMs` as time 0.
   */
  attach(cluster: Cluster, originMs = 0): Timeline {
    const { trace, html } = this.#wishes;
    const timeline = new Timeline(cluster, originMs);
    timeline.listen((event) => this.#last.add(event));
    if (trace !== 'off') {
      this.#print(legend(cluster.nodes.length));
      timeline.listen((event) => {
        if (!isQuiet(event) || trace === 'all') this.#print(formatEvent(event, this.#colour));
      });
    }
    if (html !== undefined) this.#recording = new Recording(cluster, timeline);
    return timeline;
  }

  printLast(): void {
    for (const event of this.#last.list()) this.#print(formatEvent(event, this.#colour));
  }

  printViolation({ invariant, message, time }: Violation): void {
    this.#print('');
    this.#print(`✗ violation of ${invariant} at ${(time / 1000).toFixed(4)} s: ${message}`);
  }

  writePage(outcome: PageOutcome): void {
    const { html } = this.#wishes;
    if (html === undefined || this.#recording === undefined) return;
    const page = renderPage(this.#recording.finish(this.#title, outcome));
    writeFileSync(html, page);
    this.#print(`report    ${html} (${Math.ceil(page.length / 1024)} KiB)`);
  }
}
