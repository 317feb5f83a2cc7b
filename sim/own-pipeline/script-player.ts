/** Performs the lines of a fault script at their scheduled times. */
import type { Cluster } from '../cluster.ts';
import { Performer } from './perform.ts';
import type { ScriptAction, ScriptLine } from './script.ts';

/** A fault that targets the leader is retried at this interval while there is no leader. */
const LOOK_AGAIN_MS = 20;

export class ScriptPlayer {
  readonly #cluster: Cluster;
  readonly #performer: Performer;
  readonly #originMs: number;
  /** Number of lines performed so far. */
  performed = 0;
  /** Number of lines that have not been performed yet, or not been undone. */
  #pending = 0;
  #stopped = false;

  /** @param originMs The virtual time that script times are relative to. */
  constructor(cluster: Cluster, originMs: number) {
    this.#cluster = cluster;
    this.#performer = new Performer(cluster);
    this.#originMs = originMs;
  }

  get isOver(): boolean {
    return this.#pending === 0;
  }

  schedule(lines: readonly ScriptLine[]): void {
    this.#pending += lines.length;
    for (const line of lines)
      this.#cluster.kernel.at(this.#originMs + line.atMs, undefined, () => this.#perform(line));
  }

  /** Cancels all lines that have not been performed yet. */
  stop(): void {
    this.#stopped = true;
  }

  #perform(line: ScriptLine): void {
    if (this.#stopped) return;
    const { action, forMs, text } = line;
    if (needsLeader(action) && this.#cluster.leader() === undefined) {
      this.#cluster.kernel.after(LOOK_AGAIN_MS, undefined, () => this.#perform(line));
      return;
    }
    this.performed += 1;
    const undo = this.#performer.do(action);
    if (forMs === undefined || undo === undefined) {
      this.#pending -= 1;
      return;
    }
    this.#cluster.kernel.after(forMs, undefined, () => {
      if (this.#stopped) return;
      this.#cluster.line('world', `ends: ${text}`);
      this.#pending -= 1;
      undo();
    });
  }
}

function needsLeader(action: ScriptAction): boolean {
  const targets =
    'nodes' in action
      ? action.nodes
      : 'groups' in action
        ? action.groups.flat()
        : [...action.from, ...action.to];
  return targets.includes('leader');
}
