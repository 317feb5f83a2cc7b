/**
 * Checks that a module that may be crashing its nodes is kept apart from the others.
 *
 * @invariant S220 No claim or hedge is granted that makes a module with two node
 *   losses share a node.
 */
import type { Applied, Checker, Report } from '../checker.ts';

export class SuspectChecker implements Checker {
  readonly #report: Report;

  constructor(report: Report) {
    this.#report = report;
  }

  applied({ node, command, reply, first }: Applied): void {
    const state = node.replica?.state;
    if (!first || state === undefined || reply?.type !== 'claims') return;
    if (command?.type !== 'claimBatch' && command?.type !== 'hedgeBatch') return;
    const granted = new Set(reply.fences);
    for (const id of new Set(command.claims.map(({ session }) => session))) {
      const session = state.sessions.get(id);
      if (session === undefined || session.claims.size < 2) continue;
      const earlier = [...session.claims.keys()].filter((fence) => !granted.has(fence));
      // A suspect that already had company was brought back by its node.
      for (const [fence, { losses, index, run }] of session.claims)
        if (losses >= 2 && (granted.has(fence) || earlier.length === 1))
          this.#report(
            'S220',
            `module ${index} of run ${run.number} was lost twice, but shares ${session.name}`,
          );
    }
  }
}
