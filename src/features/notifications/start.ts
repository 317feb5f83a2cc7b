/** Gives a real node what it needs to send notifications. The runtime ends the requests. */
import type { NodeOptions } from '../../options.ts';
import { parseHeartbeatUrl } from '../../options/heartbeat-url.ts';
import { parseStallTarget } from '../../options/stall-target.ts';
import type { Notifier } from '../../ports/notifier.ts';
import type { NodeRuntimeInit } from '../../runtime/init.ts';
import { realNotifier } from './io/notifier.ts';

export interface Notifications {
  readonly port: Notifier;
  /** The addresses that a node notifies by itself, without a leader. */
  readonly settings: Pick<NodeRuntimeInit, 'stallTarget' | 'heartbeatUrl'>;
}

export function startNotifications({ notifyStalled, heartbeatUrl }: NodeOptions): Notifications {
  return {
    port: realNotifier,
    settings: {
      ...(notifyStalled && { stallTarget: parseStallTarget(notifyStalled) }),
      ...(heartbeatUrl && { heartbeatUrl: parseHeartbeatUrl(heartbeatUrl) }),
    },
  };
}
