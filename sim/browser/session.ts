/**
 * An interactive simulated cluster that runs the production node code. Every user action is
 * recorded with its time, so replaying the actions always produces the same events. Rewinding
 * replays them up to the chosen time.
 */
import { specProblem } from '../../src/core/cell/spec/run-spec.ts';
import { uuidV7 } from '../../src/core/lib/uuid-v7.ts';
import { Cluster } from '../cluster.ts';
import { WALL_EPOCH_MS } from '../kernel/kernel.ts';
import { DEFAULT_SETTINGS } from '../own-pipeline/default-settings.ts';
import { Performer } from '../own-pipeline/perform.ts';
import { Submission } from '../own-pipeline/submission.ts';
import { checkAction, checkMachines, encodeStory } from './story-link.ts';
import { form } from './forming.ts';
import { Observer } from './observer.ts';
import { InitialRuns } from './initial-runs.ts';
import type { Action, TimedAction, Story } from './story.ts';
import type { SessionView } from './view.ts';
import { labelsOf, specOf, EXAMPLE_PIPELINES, type SimPipelines } from './pipelines.ts';

export class Session {
  readonly #cluster: Cluster;
  readonly #performer: Performer;
  readonly #observer: Observer;
  readonly #works: SimPipelines;
  readonly #story: Story;
  readonly #originMs: number;
  #deeds: readonly TimedAction[];
  /** Number of actions in `#deeds` that have been performed. */
  #done = 0;
  /** Cached URL fragment of the current story; undefined if it must be recomputed. */
  #address: string | undefined;

  /**
   * @param works Pipelines that can be submitted in addition to the examples, by name.
   * @throws Error if the story or a pipeline is invalid.
   */
  constructor(story: Story, works: SimPipelines = {}) {
    const { seed, machines, deeds } = story;
    checkMachines(story);
    this.#story = story;
    this.#deeds = deeds;
    this.#works = { ...EXAMPLE_PIPELINES, ...works };
    for (const { action } of deeds) this.#check(action);
    for (const [name, pipeline] of Object.entries(works)) {
      const problem = specProblem(specOf(name, pipeline));
      if (problem !== undefined) throw new Error(`${name} cannot be simulated: ${problem.message}`);
    }
    const standing = new InitialRuns();
    const cluster = new Cluster({
      ...DEFAULT_SETTINGS,
      seed,
      nodes: machines.length,
      names: machines.map(({ name }) => name),
      slots: 0,
      proposals: standing.proposals,
    });
    for (const [at, { slots }] of machines.entries())
      cluster.nodes[at]!.capabilities = { slots, labels: labelsOf(at, works) };
    this.#cluster = cluster;
    this.#performer = new Performer(cluster);
    form(cluster, story);
    standing.begin(cluster, works);
    this.#originMs = cluster.kernel.now;
    this.#observer = new Observer(cluster);
  }

  /** Whole virtual ms since the cluster formed. */
  get nowMs(): number {
    return this.#cluster.kernel.now - this.#originMs;
  }

  /** The trace hash. Identical histories have the same hash. */
  get hash(): string {
    return this.#cluster.kernel.hash.digest();
  }

  /**
   * The input that reproduces this session. It includes all past actions and, after a rewind, the
   * actions still to be replayed.
   */
  get story(): Story {
    return { ...this.#story, deeds: this.#deeds };
  }

  /** Advances the simulation by a whole number of virtual ms. Time stops after a violation. */
  advance(virtualMs: number): void {
    const untilMs = this.nowMs + Math.max(0, Math.round(virtualMs));
    for (;;) {
      const deed = this.#deeds[this.#done];
      if (deed === undefined || deed.atMs > untilMs) break;
      this.#playTo(deed.atMs);
      this.#done += 1;
      this.#perform(deed.action);
    }
    this.#playTo(untilMs);
  }

  /**
   * Performs an action now and discards actions that were pending after a rewind.
   * @throws Error if the action is invalid.
   */
  act(action: Action): void {
    this.#check(action);
    this.#deeds = [...this.#deeds.slice(0, this.#done), { atMs: this.nowMs, action }];
    this.#done = this.#deeds.length;
    this.#address = undefined;
    this.#perform(action);
  }

  /** Returns the current state. Each event appears in only one view. */
  view(): SessionView {
    this.#address ??= encodeStory(this.story) ?? '';
    return {
      ...this.#observer.view(),
      ahead: this.#deeds.length - this.#done,
      address: this.#address,
    };
  }

  #playTo(atMs: number): void {
    if (atMs > this.nowMs) this.#cluster.run(atMs - this.nowMs);
  }

  #check(action: Action): void {
    checkAction(action, this.#story.machines.length);
    if (action.type === 'submit' && !Object.hasOwn(this.#works, action.work))
      throw new Error(
        `unknown pipeline ${JSON.stringify(action.work)}; choose one of ${Object.keys(this.#works).join(', ')}`,
      );
  }

  #perform(action: Action): void {
    this.#observer.did(action, () => this.#do(action));
  }

  #do(action: Action): void {
    const cluster = this.#cluster;
    if (action.type === 'submit') {
      const count = new Uint8Array(16);
      new DataView(count.buffer).setUint32(0, this.#done);
      const key = uuidV7(WALL_EPOCH_MS + cluster.kernel.now, count);
      new Submission(cluster, specOf(action.work, this.#works[action.work]!), key).ask();
    } else this.#performer.do(action);
    cluster.run(0);
  }
}
