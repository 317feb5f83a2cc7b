/** The records with which nodes keep working hours, sleep and wake (`src/features/elastic`). */
import { nodeCapabilities } from '../capabilities.ts';
import { NAME_LENGTH_MAX } from '../limits.ts';
import {
  choice,
  flag,
  jsonList,
  number,
  optional,
  prose,
  struct,
  text,
  whole,
  type Infer,
} from '../shape.ts';

export const MINUTES_PER_DAY = 24 * 60;
/** The most groups of equal requirements that `--on-backlog` receives. */
export const DEMANDS_SENT_MAX = 100;

const name = text(NAME_LENGTH_MAX);
const count = whole(0, Number.MAX_SAFE_INTEGER);
const minute = whole(0, MINUTES_PER_DAY);

/** A daily period in minutes since local midnight. It spans midnight if `to` is less than `from`. */
const hours = struct({ from: minute, to: minute, timezone: name });

/** Where a Wake-on-LAN packet must be sent. `network` is an IPv4 subnet such as `10.0.0.0/24`. */
export const wakeAddress = struct({
  mac: text(17, 17, /^[0-9a-f]{2}(?::[0-9a-f]{2}){5}$/),
  network: text(18, 9, /^\d{1,3}(?:\.\d{1,3}){3}\/\d{1,2}$/),
});

/** What a node that has any of the options for elastic capacity adds to its keepalives. */
export const elasticReport = struct({
  /** Why the node takes no new work, as a clause without a subject; '' if it does. */
  closed: prose(NAME_LENGTH_MAX),
  /**
   * Identifies the node's request to sleep, or is '' if it makes none. The node withdraws a request
   * by no longer sending it, and never uses an ID again.
   */
  idle: name,
  onBattery: flag,
  hours: optional(hours),
  wake: optional(wakeAddress),
  /** Present if the node has an `--on-backlog` command. */
  backlog: optional(struct({ afterMs: count, cooldownMs: count })),
});

/** The leader's answer to a request to sleep. An empty `refusal` grants it. */
export const sleepAnswer = struct({ idle: name, refusal: prose(NAME_LENGTH_MAX) });

/** The input of the `--on-backlog` command. */
export const backlogFacts = struct({
  modules: count,
  cpu: number(0, Number.MAX_SAFE_INTEGER),
  waitedSeconds: count,
  demands: jsonList(DEMANDS_SENT_MAX),
});

/** A node that can be woken, or that has been chosen to sleep. Only the leader writes these rows. */
export const sleeperValue = struct({
  name,
  /**
   * A `preparing` node gets no work, and hands over its vote and files. Only an `asleep` node may
   * run its command, and only the node itself ends that phase.
   */
  phase: choice('awake', 'preparing', 'asleep'),
  /** The request that `phase` refers to. */
  idle: name,
  /** When the row was written, on the log's clock. */
  at: count,
  /** How often the node has been woken in vain for the current backlog. */
  wakes: count,
  wakeable: optional(
    struct({
      address: wakeAddress,
      capabilities: nodeCapabilities,
      onBattery: flag,
      hours: optional(hours),
    }),
  ),
});

export type Hours = Infer<typeof hours>;
export type WakeAddress = Infer<typeof wakeAddress>;
export type ElasticReport = Infer<typeof elasticReport>;
export type SleepAnswer = Infer<typeof sleepAnswer>;
export type BacklogFacts = Infer<typeof backlogFacts>;
export type Sleeper = Infer<typeof sleeperValue>;
