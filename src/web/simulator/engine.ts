/**
 * The UI's interface to the simulator. The browser implements it with a web worker, and tests
 * implement it in process.
 */
import type { Request } from '../../../sim/browser/messages.ts';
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
