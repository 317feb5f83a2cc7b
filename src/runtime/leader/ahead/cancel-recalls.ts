/**
 * Completes a cancel of waiting runs. The reducer spares a run with a queued claim, because its node
 * may have started it. The leader recalls those claims, and cancels each run that comes back.
 */
import { sparedClaims } from '../../../core/cell/rules/backlog/cancel-runs.ts';
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import type { Command } from '../../../core/cell/spec/types.ts';
import type { Fence } from '../../../core/lib/ids.ts';
import type { NodeContext } from '../../context.ts';
import type { Replica } from '../../member/replica.ts';
import { Recalls } from './recalls.ts';

interface OpenCancel {
  readonly command: CommandOf<'cancelRuns'>;
  /** The ID of the run of each recalled claim. */
  readonly runs: ReadonlyMap<Fence, string>;
}

export class CancelRecalls {
  readonly #replica: Replica;
  readonly #recalls: Recalls;
  readonly #open = new Set<OpenCancel>();

  constructor(context: NodeContext, replica: Replica) {
    this.#replica = replica;
    this.#recalls = new Recalls(context, replica.cell);
  }

  /**
   * Recalls the claims that an applied command has spared, if it is such a cancel.
   * @returns The function to call when the command is answered. A later return cancels nothing.
   */
  begin(command: Command): () => void {
    if (command.type !== 'cancelRuns') return () => undefined;
    const modules = sparedClaims(this.#replica.state, command);
    const open = { command, runs: new Map(modules.map(({ fence, run }) => [fence, run.runId])) };
    this.#open.add(open);
    this.#recalls.send(modules);
    return () => void this.#open.delete(open);
  }

  /** Call this right after proposing the release of these claims, so that no new claim gets between. */
  released(claims: readonly { readonly fence: Fence }[]): void {
    for (const { command, runs: recalled } of this.#open) {
      const runs = [...new Set(claims.flatMap(({ fence }) => recalled.get(fence) ?? []))];
      if (runs.length === 0) continue;
      const { type, idleSince, dropsJobs, reason } = command;
      const now = this.#replica.stamp();
      this.#replica.propose({ type, now, runs, idleSince, dropsJobs, reason });
    }
  }
}
