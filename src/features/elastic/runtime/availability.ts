/** Applies `--hours` and `--not-on-battery`: the times at which this node takes no new work. */
import { hoursText, isWithin } from '../core/hours.ts';
import type { PowerSource } from '../../../ports/elastic.ts';
import type { NodeContext } from '../../../runtime/context.ts';

/** The interval between readings of the power source, in multiples of `keepaliveMs`. */
const READ_EVERY = 10;

export class Availability {
  readonly #context: NodeContext;
  /** The last reading. It is undefined at first and after a suspension. */
  #source: PowerSource | undefined;
  #readAt = 0;
  /** Counts the readings, so that one that began before a suspension is ignored. */
  #readings = 0;
  /** Whether the given second is within the hours. */
  #checked = { second: NaN, isWithin: true };

  constructor(context: NodeContext) {
    this.#context = context;
  }

  get onBattery(): boolean {
    return this.#source === 'battery';
  }

  /** Why the node takes no new work now, as a clause without a subject; '' if it does. */
  get closed(): string {
    return this.#offHours() || this.#offMains();
  }

  tick(): void {
    const { init, troubles, timing } = this.#context;
    const offHours = this.#offHours();
    if (offHours === '') troubles.clear('off-hours');
    else troubles.report('off-hours', `this node ${offHours}`);
    const read = init.elastic?.readPowerSource;
    if (read === undefined || this.#context.now() < this.#readAt) return;
    this.#readAt = Infinity;
    const reading = ++this.#readings;
    read((source) => {
      if (reading !== this.#readings || this.#context.stopped) return;
      this.#readAt = this.#context.now() + READ_EVERY * timing.keepaliveMs;
      this.#source = source;
      if (source !== 'battery') troubles.clear('on-battery');
      if (typeof source === 'string') troubles.clear('power-unknown');
      const code = source === 'battery' ? 'on-battery' : 'power-unknown';
      if (source !== 'mains') troubles.report(code, `this node ${this.#offMains()}`);
    });
  }

  /** Forgets the power source, because a laptop is often unplugged while it sleeps. */
  suspended(): void {
    this.#source = undefined;
    this.#readings++;
    this.#readAt = 0;
  }

  #offHours(): string {
    const hours = this.#context.init.elastic?.hours;
    if (hours === undefined) return '';
    const second = Math.floor(this.#context.ports.clock.wall() / 1000);
    if (second !== this.#checked.second)
      this.#checked = { second, isWithin: isWithin(hours, second * 1000) };
    return this.#checked.isWithin ? '' : `takes no work outside its hours (${hoursText(hours)})`;
  }

  #offMains(): string {
    const source = this.#source;
    if (this.#context.init.elastic?.readPowerSource === undefined || source === 'mains') return '';
    if (source === undefined) return 'is checking its power source';
    return source === 'battery'
      ? 'takes no work while it is on battery'
      : `takes no work, because its power source is unknown: ${source.unknown}`;
  }
}
