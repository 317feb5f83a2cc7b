/** The options for working hours, scaling commands and Wake-on-LAN. */
import type { OptionFlag } from './definitions.ts';
import { invalid, parseSwitch, parseTimeout } from './values.ts';

const MINUTES_PER_DAY = 24 * 60;

export interface ElasticOptions {
  /**
   * The local time of day during which the node takes new work, such as `19-07`. '' is always.
   * @default ''
   */
  readonly hours?: string;
  /**
   * Whether the node takes no new work while it runs on battery.
   * @default false
   */
  readonly notOnBattery?: boolean;
  /**
   * The network interface on which other nodes may wake this one, or `auto`. '' is none.
   * @default ''
   */
  readonly wakeOnLan?: string;
  /**
   * A shell command that adds nodes when modules wait for capacity.
   * @default ''
   */
  readonly onBacklog?: string;
  /**
   * How long modules must wait for capacity before `onBacklog` runs.
   * @default 30 s
   */
  readonly backlogAfterMs?: number;
  /**
   * A shell command that suspends or removes this node when the cluster can do without it.
   * @default ''
   */
  readonly onIdle?: string;
  /**
   * How long the node must be idle before `onIdle` runs.
   * @default 10 min
   */
  readonly idleAfterMs?: number;
  /**
   * The least time between two runs of `onBacklog`, or of `onIdle`.
   * @default 5 min
   */
  readonly scaleCooldownMs?: number;
  /**
   * The time after which `onBacklog` and `onIdle` are killed.
   * @default 2 min
   */
  readonly scaleTimeoutMs?: number;
}

export const elasticDefaults: Required<ElasticOptions> = {
  hours: '',
  notOnBattery: false,
  wakeOnLan: '',
  onBacklog: '',
  backlogAfterMs: 30_000,
  onIdle: '',
  idleAfterMs: 10 * 60_000,
  scaleCooldownMs: 5 * 60_000,
  scaleTimeoutMs: 2 * 60_000,
};

type Parse<T> = (text: string, origin: string) => T;
/** Returns the parsed value of an option, or `otherwise` if it is not given. */
export type ReadOption = <T>(flag: OptionFlag, parse: Parse<T>, otherwise: T) => T;

/** Returns the options that are given. */
export function resolveElastic(one: ReadOption): ElasticOptions {
  const given = <T>(flag: OptionFlag, parse: Parse<T>): T | undefined =>
    one<T | undefined>(flag, parse, undefined);
  const options = {
    hours: given('hours', (text, origin) => parseHours(text, origin) && text),
    notOnBattery: given('not-on-battery', parseSwitch),
    wakeOnLan: given('wake-on-lan', nonEmpty('a network interface or auto')),
    onBacklog: given('on-backlog', nonEmpty('a shell command')),
    backlogAfterMs: given('backlog-after', parseDelay),
    onIdle: given('on-idle', nonEmpty('a shell command')),
    idleAfterMs: given('idle-after', parseDelay),
    scaleCooldownMs: given('scale-cooldown', parseDelay),
    scaleTimeoutMs: given('scale-timeout', parseDelay),
  };
  return Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined));
}

/** Parses a period such as `19-07` or `18:30-24:00` into minutes since midnight. */
export function parseHours(text: string, origin: string): { from: number; to: number } {
  const parts = /^(\d\d?)(?::([0-5]\d))?-(\d\d?)(?::([0-5]\d))?$/.exec(text.trim());
  const minuteAt = (at: number): number => Number(parts?.[at]) * 60 + Number(parts?.[at + 1] ?? 0);
  const [from, to] = [minuteAt(1), minuteAt(3)];
  if (from < MINUTES_PER_DAY && to <= MINUTES_PER_DAY && from !== to) return { from, to };
  throw invalid(origin, text, 'two different times of day, such as 19-07 or 18:30-06:00');
}

function parseDelay(text: string, origin: string): number {
  const ms = parseTimeout(text, origin);
  if (ms < 1000) throw invalid(origin, text, 'at least 1s');
  return ms;
}

function nonEmpty(expected: string): Parse<string> {
  return (text, origin) => {
    if (text.trim() === '' || text.includes('\0')) throw invalid(origin, text, expected);
    return text;
  };
}
