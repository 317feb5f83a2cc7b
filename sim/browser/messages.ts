/** Messages between the web UI and the simulation worker. Each request gets one reply, in order. */
import type { Action, Story } from './story.ts';
import type { SessionView } from './view.ts';
import type { SimPipelines } from './pipelines.ts';

export type Request =
  /** Starts a new session. A story given as a string is a URL fragment. */
  | {
      readonly type: 'open';
      readonly story: Story | string;
      /** Pipelines that can be submitted in addition to the examples, by name. */
      readonly works?: SimPipelines;
      /**
       * Virtual time in ms to advance to before the first view.
       * @default 0
       */
      readonly atMs?: number;
    }
  | {
      readonly type: 'advance';
      readonly virtualMs: number;
      /**
       * Real-time budget in ms, so that a frame is not late. When it runs out, the simulation
       * advances less than requested.
       * @default unlimited
       */
      readonly withinMs?: number;
    }
  | { readonly type: 'act'; readonly action: Action }
  /**
   * Rewinds or fast-forwards to a virtual time. Actions recorded after that time are replayed as
   * time advances, unless the user performs a new action first.
   */
  | { readonly type: 'wind'; readonly toMs: number };

export type Reply = { readonly view: SessionView } | { readonly error: string };
