/**
 * Recreates the runs that are in progress on the real cluster at the start of a simulation. Each
 * running module is placed on the same node as in the real cluster. Claims that the leader plans
 * itself are dropped until this setup is complete.
 */
import type { Command } from '../../src/core/cell/spec/types.ts';
import { uuidV7 } from '../../src/core/lib/uuid-v7.ts';
import { Proposals, type ProposalDone } from '../../src/runtime/member/proposals.ts';
import type { Cluster } from '../cluster.ts';
import { WALL_EPOCH_MS } from '../kernel/kernel.ts';
import { Submission } from '../own-pipeline/submission.ts';
import { specOf, type Step, type SimPipelines } from './pipelines.ts';

/**
 * Virtual time reserved for setting up the initial runs. Each node receives its claims with its
 * next keepalive.
 */
const BEFORE_MS = 2000;
/** Time allowed for the runs to be accepted. */
const ACCEPTED_MS = 1000;

export class InitialRuns {
  #isHolding = false;

  /** Creates each node's proposal queue, which drops the leader's own claims during setup. */
  readonly proposals = (): Proposals => new HeldClaims(() => this.#isHolding);

  /**
   * Submits the runs and claims their running modules.
   * @throws Error if the cluster does not accept the runs.
   */
  begin(cluster: Cluster, works: SimPipelines): void {
    const standing = Object.entries(works).filter(([, { steps }]) =>
      steps.some(({ running }) => running !== undefined),
    );
    if (standing.length === 0) return;
    const beginMs = cluster.kernel.now + BEFORE_MS;
    this.#isHolding = true;
    const runs = standing.map(([name, pipeline], at) => {
      const key = uuidV7(WALL_EPOCH_MS + cluster.kernel.now, new Uint8Array(10).fill(at + 1));
      const submission = new Submission(cluster, specOf(name, pipeline, beginMs), key);
      submission.ask();
      return { submission, steps: pipeline.steps };
    });
    const areAccepted = (): boolean =>
      runs.every(({ submission }) => submission.accepted !== undefined);
    if (!cluster.runUntil(areAccepted, ACCEPTED_MS, 1))
      throw new Error('the simulated cluster did not accept the runs that are in progress');
    for (const { submission, steps } of runs) this.#claim(cluster, submission, steps);
    this.#isHolding = false;
    cluster.run(beginMs - cluster.kernel.now);
  }

  /** Proposes claims for the running modules as if the leader had planned them. */
  #claim(cluster: Cluster, { accepted }: Submission, steps: readonly Step[]): void {
    const { incarnation, replica } = cluster.leader()!;
    const claims = steps.flatMap(({ running }, module) => {
      // A story loaded from a URL may refer to a node that does not exist.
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
    // The leader's own claims have a completion callback; those proposed by `InitialRuns` do not.
    if (command.type !== 'claimBatch' || done === undefined || !this.#isHolding())
      return super.add(command, data, done);
    done(undefined);
    return false;
  }
}
