/**
 * A live cluster of shipped node code that is driven by hand. Everything that is done to it is kept with its time, so the
 * same story has the same history everywhere, and winding back is playing it again up to a moment.
 */
import { uuidV7 } from '../../src/core/lib/uuid-v7.ts';
import { timingProfiles } from '../../src/options/timing.ts';
import { Cluster } from '../cluster.ts';
import { WALL_EPOCH_MS } from '../kernel/kernel.ts';
import { WIRED } from '../ports/network-options.ts';
import { Performer } from '../own-pipeline/perform.ts';
import { Submission } from '../own-pipeline/submission.ts';
import { checkAction, checkMachines, encodeStory } from './address.ts';
import { form } from './forming.ts';
import { Observer } from './observer.ts';
import { StandingRuns } from './standing-runs.ts';
import type { Action, Deed, Story } from './story.ts';
import type { SessionView } from './view.ts';
import { labelsOf, specOf, WORKS, type Works } from './works.ts';

export class Session {
  readonly #cluster: Cluster;
  readonly #performer: Performer;
  readonly #observer: Observer;
  readonly #works: Works;
  readonly #story: Story;
  readonly #originMs: number;
  #deeds: readonly Deed[];
  /** How many of them are done. */
  #done = 0;
  /** Of the present story; undefined when it has to be made. */
  #address: string | undefined;

  /** @param works what may be submitted, by name, besides the examples. @throws Error in words when the story cannot be played. */
  constructor(story: Story, works: Works = {}) {
    const { seed, machines, deeds } = story;
    checkMachines(story);
    this.#story = story;
    this.#deeds = deeds;
    this.#works = { ...WORKS, ...works };
    for (const { action } of deeds) this.#check(action);
    const standing = new StandingRuns();
    const cluster = new Cluster({
      seed,
      nodes: machines.length,
      names: machines.map(({ name }) => name),
      slots: 0,
      network: WIRED,
      timing: timingProfiles.default,
      diskMeanMs: 0.2,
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

  /** Whole virtual ms since the cluster stood. */
  get nowMs(): number {
    return this.#cluster.kernel.now - this.#originMs;
  }

  /** Equal for equal histories. */
  get hash(): string {
    return this.#cluster.kernel.hash.digest();
  }

  /** What has been done, and what lies ahead after winding back. */
  get story(): Story {
    return { ...this.#story, deeds: this.#deeds };
  }

  /** Plays on; nothing moves any more after a violation. @param virtualMs whole. */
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

  /** Does this now. What lay ahead after winding back is forgotten. @throws Error in words when it cannot be done. */
  act(action: Action): void {
    this.#check(action);
    this.#deeds = [...this.#deeds.slice(0, this.#done), { atMs: this.nowMs, action }];
    this.#done = this.#deeds.length;
    this.#address = undefined;
    this.#perform(action);
  }

  /** How it all stands. What is told as new is told once. */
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
        `there is no work ${JSON.stringify(action.work)}; there are ${Object.keys(this.#works).join(', ')}`,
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
