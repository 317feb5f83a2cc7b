/** Messages between the web UI and the simulation worker. Each request gets one reply, in order. */
import type { Action, Story } from './story.ts';
import type { SessionView } from './view.ts';
import type { CopiedSettings } from './copied-settings.ts';
import type { RunSpec, SimPipelines } from './pipelines.ts';
import type { UserPipeline } from './user-pipeline.ts';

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

/** Converts a real run without affecting the session. The page itself loads no code of nodes. */
export type Conversion =
  | { readonly type: 'pipeline'; readonly spec: RunSpec }
  | { readonly type: 'settings'; readonly spec: RunSpec; readonly ageMs: number };

export type Reply =
  | { readonly view: SessionView }
  | { readonly converted: UserPipeline | CopiedSettings }
  | { readonly error: string };
