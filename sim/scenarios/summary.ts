/** Tells what happened in a scenario: its faults, and how the cluster responded. */
import { groupedCount } from '../../src/core/text/count.ts';
import { Chronicle } from '../browser/chronicle.ts';
import type { Cluster } from '../cluster.ts';
import { Timeline } from '../timeline/timeline.ts';
import type { Scenario } from './scenario.ts';

/** A longer history is shortened to its beginning and its end. */
const LINES_MAX = 30;

export class ScenarioSummary {
  readonly #scenario: Scenario;
  readonly #lines: string[] = [];

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
  }

  /** Starts observing a cluster that has formed. That moment is time 0. */
  observe(cluster: Cluster): void {
    const originMs = cluster.kernel.now;
    const add = (text: string): void => {
      const seconds = ((cluster.kernel.now - originMs) / 1000).toFixed(1);
      this.#lines.push(`${seconds.padStart(7)} s  ${text}`);
    };
    new Timeline(cluster, originMs).listen(({ kind, who, text }) => {
      if (kind === 'fault' || kind === 'heal') add(who === 'world' ? text : `${who} ${text}`);
    });
    new Chronicle(cluster, (kind, text) => {
      // Most scenarios have many small runs, which would bury the rest.
      if (kind !== 'run') add(text.replace(/\.$/, ''));
    }).start();
  }

  lines({ ledger }: Cluster): string[] {
    const { name, description } = this.#scenario;
    const all = this.#lines;
    const half = LINES_MAX / 2;
    const omitted = `${'…'.padStart(9)}  ${all.length - LINES_MAX} more; --trace prints every event`;
    const shown =
      all.length <= LINES_MAX + 1 ? all : [...all.slice(0, half), omitted, ...all.slice(-half)];
    const work = `Modules started ${groupedCount(ledger.started, 'time')}, including ${groupedCount(ledger.repeated, 'repeat')}.`;
    return [`${name}: ${description}`, ...shown, work];
  }
}
