/**
 * The UI's interface to the simulator. The browser implements it with a web worker, and tests
 * implement it in process.
 */
import type { CopiedSettings } from '../../../sim/browser/copied-settings.ts';
import type { Request } from '../../../sim/browser/messages.ts';
import type { RunSpec } from '../../../sim/browser/pipelines.ts';
import type { UserPipeline } from '../../../sim/browser/user-pipeline.ts';
import type { SessionView } from '../../../sim/browser/view.ts';

/** One simulated cluster. Requests are handled in order. */
export interface Simulator {
  /**
   * Sends a request and returns the new view.
   * @throws Error with a user-facing message if the request is invalid.
   */
  ask(request: Request): Promise<SessionView>;
  end(): void;
}

/** Converts real runs for the simulator. */
export interface RunConverter {
  pipelineOf(spec: RunSpec): Promise<UserPipeline>;
  /** @param ageMs The time that has already passed of the run's deadline. */
  settingsOf(spec: RunSpec, ageMs: number): Promise<CopiedSettings>;
}
