/** Simulated receivers of notifications, which can be slow, busy, broken or silent. */
import type { Notification, Notifier, SendResult } from '../../src/ports/notifier.ts';
import type { Kernel, Process } from '../kernel/kernel.ts';

/**
 * How a receiver treats a request. With `hangs` it never answers, and with `replyLost` it accepts
 * the notification, but the sender sees a failure.
 */
export type Reaction = SendResult | { readonly type: 'hangs' | 'replyLost' };

export interface Arrival {
  /** Virtual time in ms. */
  readonly at: number;
  /** The name of the sending node. */
  readonly from: string;
  readonly url: string;
  readonly notification: Notification;
  readonly reaction: Reaction;
}

export const DELIVERED = { type: 'delivered' } as const;

/** The time that a request or a reply takes. */
const TRAVEL_MS = 10;

export class SimReceivers {
  readonly arrivals: Arrival[] = [];
  /** The nodes that sent heartbeats, one entry for each. */
  readonly heartbeats: string[] = [];
  react: (url: string) => Reaction = () => DELIVERED;
  onArrival: ((arrival: Arrival) => void) | undefined;
  readonly #kernel: Kernel;

  constructor(kernel: Kernel) {
    this.#kernel = kernel;
  }

  /** Returns the notifications that a receiver has accepted, including repeated ones. */
  accepted(url: string): Notification[] {
    const own = this.arrivals.filter((arrival) => arrival.url === url && isAccepted(arrival));
    return own.map(({ notification }) => notification);
  }

  notifier(from: string, process: Process): Notifier {
    return {
      send: ({ url }, notification, done) => {
        let timer = process.setTimer(TRAVEL_MS, () => {
          const reaction = this.react(url);
          const arrival = { at: this.#kernel.now, from, url, notification, reaction };
          this.arrivals.push(arrival);
          this.onArrival?.(arrival);
          if (reaction.type === 'hangs') return;
          const reset = { type: 'retry', error: 'connection reset' } as const;
          const result = reaction.type === 'replyLost' ? reset : (reaction as SendResult);
          timer = process.setTimer(TRAVEL_MS, () => done(result));
        });
        return () => timer.cancel();
      },
      ping: (url, done) => {
        this.heartbeats.push(from);
        const { type } = this.react(url);
        if (type === 'hangs') return () => undefined;
        const result = type === 'delivered' ? DELIVERED : ({ type: 'retry', error: type } as const);
        const timer = process.setTimer(2 * TRAVEL_MS, () => done(result));
        return () => timer.cancel();
      },
    };
  }
}

export function isAccepted({ reaction }: Arrival): boolean {
  return reaction.type === 'delivered' || reaction.type === 'replyLost';
}
