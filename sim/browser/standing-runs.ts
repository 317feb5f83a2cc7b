/**
 * Runs that are under way when a story begins: the very machines that execute their steps in reality do so here. Until that is
 * so, what the leader would claim by itself is held back.
 */
import type { Command } from '../../src/core/cell/spec/types.ts';
import { uuidV7 } from '../../src/core/lib/uuid-v7.ts';
import { Proposals, type ProposalDone } from '../../src/runtime/member/proposals.ts';
import type { Cluster } from '../cluster.ts';
import { WALL_EPOCH_MS } from '../kernel/kernel.ts';
import { Submission } from '../own-pipeline/submission.ts';
import { specOf, type Step, type Works } from './works.ts';

/** With its next keepalive each machine is told of the claims that it has. */
const BEFORE_MS = 2000;
/** For the runs to be accepted. */
const ACCEPTED_MS = 1000;

export class StandingRuns {
  #isHolding = false;

  /** For the nodes of the cluster. */
  readonly proposals = (): Proposals => new HeldClaims(() => this.#isHolding);

  /** @throws Error in words when they cannot be begun so. */
  begin(cluster: Cluster, works: Works): void {
    const standing = Object.entries(works).filter(([, steps]) =>
      steps.some(({ running }) => running !== undefined),
    );
    if (standing.length === 0) return;
    const beginMs = cluster.kernel.now + BEFORE_MS;
    this.#isHolding = true;
    const runs = standing.map(([name, steps], at) => {
      const key = uuidV7(WALL_EPOCH_MS + cluster.kernel.now, new Uint8Array(10).fill(at + 1));
      const submission = new Submission(cluster, specOf(name, steps, beginMs), key);
      submission.ask();
      return { submission, steps };
    });
    const areAccepted = (): boolean =>
      runs.every(({ submission }) => submission.accepted !== undefined);
    if (!cluster.runUntil(areAccepted, ACCEPTED_MS, 1))
      throw new Error('the simulated cluster does not take the runs that are under way');
    for (const { submission, steps } of runs) this.#claim(cluster, submission, steps);
    this.#isHolding = false;
    cluster.run(beginMs - cluster.kernel.now);
  }

  /** As if the leader had planned it so. */
  #claim(cluster: Cluster, { accepted }: Submission, steps: readonly Step[]): void {
    const { incarnation, replica } = cluster.leader()!;
    const claims = steps.flatMap(({ running }, module) => {
      // An address may name a machine that there is not.
      const machine = running && cluster.nodes[running.on];
      const session = machine && replica!.state.sessionOfNode.get(machine.id);
      return session === undefined ? [] : [{ run: accepted!.run, module, session }];
    });
    incarnation!.process.run(() =>
      replica!.propose({ type: 'claimBatch', now: replica!.stamp(), claims }),
    );
  }
}

class HeldClaims extends Proposals {
  readonly #isHolding: () => boolean;

  constructor(isHolding: () => boolean) {
    super();
    this.#isHolding = isHolding;
  }

  override add(command: Command, data: Uint8Array, done: ProposalDone | undefined): boolean {
    // The leader waits for what becomes of its claims; ours are proposed by nobody.
    if (command.type !== 'claimBatch' || done === undefined || !this.#isHolding())
      return super.add(command, data, done);
    done(undefined);
    return false;
  }
}
