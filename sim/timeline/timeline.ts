/**
 * Describes a simulation as it runs. The timeline only observes, so the kernel's events and the
 * trace hash are the same with and without it. It costs nothing unless one is created.
 */
import type { CellId } from '../../src/core/lib/ids.ts';
import type { Applied, NodeView } from '../checkers/checker.ts';
import type { Cluster } from '../cluster.ts';
import type { TraceLine } from '../kernel/trace.ts';
import { ClientTimeline } from './clients.ts';
import type { EventKind, Listener } from './events.ts';
import { describeConfig, Leadership } from './leadership.ts';
import { readable } from './names.ts';
import { stripOf } from './strip.ts';
import { WorkTimeline } from './work.ts';

/**
 * Matches node log events that are hidden by default, because the timeline has its own lines for
 * them.
 */
const TOLD_OTHERWISE = /^(?:leader-elected|leader-changed|membership):/;
const QUIET_NOTES = /^(?:session-opened|cell-joining):/;
const MENDS = /^(?:heal|resumes|starts|ends:|is fast again|regains|its disk recovers)/;
/** Matches the trace lines that suspend a node's leadership. */
const STOPPED = /^(?:is paused|is suspended)/;

export class Timeline {
  /** The virtual time in ms that the timeline shows as 0. */
  readonly originMs: number;
  readonly leadership: Leadership;
  readonly #cluster: Cluster;
  readonly #listeners: Listener[] = [];
  readonly #work = new Map<CellId, WorkTimeline>();

  /**
   * @param originMs The virtual time to show as 0. Pass the current time to ignore everything
   * before it.
   */
  constructor(cluster: Cluster, originMs = 0) {
    this.#cluster = cluster;
    this.originMs = originMs;
    this.leadership = new Leadership((kind, who, text) => this.say(kind, who, text));
    for (const node of cluster.nodes) this.leadership.known(node, this.now);
    const clients = new ClientTimeline((kind, who, text) => this.say(kind, who, text));
    cluster.onClient = (event) => clients.event(event);
    cluster.trace.onLine = (line) => this.#line(line);
    cluster.checkers.watch({
      stepped: (node) => this.leadership.stepped(node, this.now),
      applied: (applied) => this.#applied(applied),
      crashed: (node) => this.#ended(node),
      dropping: (node) => this.#ended(node),
    });
  }

  get now(): number {
    return this.#cluster.kernel.now - this.originMs;
  }

  listen(listener: Listener): void {
    this.#listeners.push(listener);
  }

  say(kind: EventKind, who: string, text: string): void {
    const event = { time: this.now, kind, who, text, strip: stripOf(this.#cluster) };
    for (const listener of this.#listeners) listener(event);
  }

  #line({ who, text }: TraceLine): void {
    if (STOPPED.test(text)) this.leadership.lost(who, this.now);
    this.say(this.#kindOf(who, text), who, readable(text));
  }

  #kindOf(who: string, text: string): EventKind {
    if (who === 'checker') return 'violation';
    if (who === 'you') return 'client';
    // A node's own log lines have the form `event-name: message`. All other lines are faults or
    // repairs.
    if (who !== 'world' && /^[a-z]+(?:-[a-z]+)*: /.test(text))
      return TOLD_OTHERWISE.test(text) || QUIET_NOTES.test(text) ? 'detail' : 'note';
    return MENDS.test(text) ? 'heal' : 'fault';
  }

  #applied(applied: Applied): void {
    const { cell, entry, node, first } = applied;
    if (!first) return;
    if (entry.config !== undefined && entry.kind === 'config')
      this.say('members', node.name, describeConfig(entry.config));
    let story = this.#work.get(cell);
    if (story === undefined)
      this.#work.set(
        cell,
        (story = new WorkTimeline((kind, who, text) => this.say(kind, who, text))),
      );
    const { claims, results } = story.applied(applied, this.now);
    this.leadership.count(cell, 'claims', claims);
    this.leadership.count(cell, 'results', results);
  }

  #ended(node: NodeView): void {
    this.leadership.ended(node.name, this.now);
  }
}
