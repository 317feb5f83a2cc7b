/** The ports and settings with which a node keeps working hours, sleeps and wakes other nodes. */
import type { BacklogFacts, Hours, WakeAddress } from '../features/elastic/core/types.ts';

/** Runs a user's command. `done` receives why it failed or timed out, or '' on success. */
export type ScalingHook<Facts> = (facts: Facts, done: (problem: string) => void) => void;

export interface IdleFacts {
  readonly node: string;
  readonly nodeId: string;
  readonly idleSeconds: number;
}

export type PowerSource = 'mains' | 'battery' | { readonly unknown: string };

/** Broadcasts a Wake-on-LAN packet. `done` receives why it was not sent, or '' on success. */
export type SendWakePacket = (to: WakeAddress, done: (problem: string) => void) => void;

export interface ElasticInit {
  readonly hours?: Hours;
  /** Present if the node takes no work on battery. */
  readonly readPowerSource?: (done: (source: PowerSource) => void) => void;
  /** Present if the node agrees to be woken. */
  readonly wake?: WakeAddress;
  readonly onBacklog?: { readonly run: ScalingHook<BacklogFacts>; readonly afterMs: number };
  readonly onIdle?: { readonly run: ScalingHook<IdleFacts>; readonly afterMs: number };
  /** The least time between two runs of a command. */
  readonly cooldownMs: number;
}
