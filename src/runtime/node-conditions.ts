/**
 * The registry of this node's conditions, such as a full disk. `status`, `node list`, `node view`,
 * `module explain` and every node's HTTP API show them. The registry only reports conditions; the
 * component that detects one also handles it.
 *
 *     context.troubles.report('disk-full', `only ${sizeText(free)} are free in ${folder}`);
 *     context.troubles.clear('disk-full');
 *
 * Call `report` whenever the condition is observed. The latest text is shown, and one line is
 * logged when the condition starts. Some conditions have no observable end, such as a process that
 * failed to start. For those, `report(code, text, lastsMs)` clears the condition `lastsMs` after
 * the last report.
 *
 * In `src/io`, the same object is `troubles` in `start.ts`. To add a condition, extend
 * `ConditionCode` and document it in the manual.
 */
import { isNotice, type NodeCondition } from '../core/lib/node-condition.ts';
import type { Clock } from '../ports/clock.ts';
import type { NoteLevel, Observer } from '../ports/observer.ts';
import { CONDITION_TEXT_LENGTH_MAX } from './limits.ts';

export type ConditionCode =
  /** A write has not been synced for a long time, so the node cannot be the leader. */
  | 'disk-stalled'
  | 'disk-full'
  /**
   * The node ran out of open files, processes, memory or disk space, and accepts fewer modules for
   * a while.
   */
  | 'exhausted'
  /** The node offers fewer slots than configured, because of its process limit. */
  | 'slots-limited'
  /**
   * The process that runs the node's modules was killed, for example by the out-of-memory killer.
   */
  | 'supervisor-lost'
  /** The node cannot process the files of a directory that it watches for a trigger. */
  | 'watch-failed'
  /** The directory of a share is missing, empty, not mounted or hanging. */
  | 'share-unavailable'
  /** The driver no longer lists one of the node's GPUs. */
  | 'gpu-lost'
  /** A merge found secrets that were set on both sides. The leader reports it. */
  | 'secret-conflict'
  /** Secrets are encrypted with a cluster key that the leader lacks. */
  | 'secret-unreadable'
  /** The node's cluster key was replaced, and it is waiting for a member with the same key. */
  | 'key-unconfirmed'
  /** A node's disk was restored from an older copy, such as an image or a snapshot. */
  | 'older-state'
  /** The node's data directory was written by `skein restore --rehearse`. */
  | 'rehearsal'
  /** The node has reached none of its `--bootstrap` addresses, and has met no other node. */
  | 'bootstrap-failed'
  /** The last call of `--discover` failed, timed out or returned an invalid address. */
  | 'discover-failed'
  /** The node's clock differs from the majority's. */
  | 'clock-differs'
  /** Other nodes run a version that is incompatible with this one. */
  | 'version-mismatch'
  /** The node's version is too old to read the cluster's log, so it stores no copy. */
  | 'version-too-old'
  /** The log cannot reach a current level, because a voter or standby runs an old release. */
  | 'upgrade-waits'
  /** `--hours` or `--not-on-battery` keeps the node from taking work. */
  | 'off-hours'
  | 'on-battery'
  | 'power-unknown'
  /** The leader has refused or granted the node's request to run `--on-idle`. */
  | 'kept-awake'
  | 'going-to-sleep'
  | 'on-idle-failed'
  | 'on-backlog-failed'
  /** This node could not send a Wake-on-LAN packet. */
  | 'wake-failed'
  /** A node did not start after the last Wake-on-LAN attempt. The leader reports it. */
  | 'wake-ignored';

interface Entry {
  text: string;
  readonly since: number;
  /** When the condition expires, in monotonic ms; Infinity if it lasts until cleared. */
  until: number;
}

export class NodeConditions {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #observer: Observer;
  /** The active conditions, at most one per code. */
  readonly #entries = new Map<ConditionCode, Entry>();

  constructor(clock: Pick<Clock, 'now'>, observer: Observer) {
    this.#clock = clock;
    this.#observer = observer;
  }

  /**
   * Starts or refreshes a condition.
   * @param text One clause without a full stop.
   * @param lastsMs How long after this call the condition expires. By default it lasts until
   * `clear`.
   */
  report(code: ConditionCode, text: string, lastsMs = Infinity): void {
    const now = this.#clock.now();
    const shown = text.slice(0, CONDITION_TEXT_LENGTH_MAX).toWellFormed();
    const known = this.#entries.get(code);
    const until = now + lastsMs;
    if (known !== undefined && known.until > now) {
      known.text = shown;
      known.until = until;
      return;
    }
    this.#entries.set(code, { text: shown, since: now, until });
    this.#observer.notify({ level: logLevelOf(code), event: code, message: text });
  }

  /** Ends a condition, if it is active. */
  clear(code: ConditionCode): void {
    this.#entries.delete(code);
  }

  /** Returns the active conditions, oldest first. */
  list(): NodeCondition[] {
    const now = this.#clock.now();
    const troubles: NodeCondition[] = [];
    for (const [code, { text, since, until }] of this.#entries) {
      if (until <= now) this.#entries.delete(code);
      else troubles.push({ code, text, forMs: Math.round(now - since) });
    }
    return troubles;
  }
}

function logLevelOf(code: ConditionCode): NoteLevel {
  // Each bootstrap address has had a warning of its own.
  if (code === 'bootstrap-failed') return 'debug';
  if (code === 'older-state') return 'error';
  return isNotice({ code }) ? 'info' : 'error';
}
