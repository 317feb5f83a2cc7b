/**
 * Decides which idle node may run its `--on-idle` command. Nodes go to sleep one at a time, so each
 * decision sees the votes and files that the previous one has left.
 */
import type { Sleeper } from '../../../records/automation/elastic.ts';
import type { NodeId } from '../../../core/lib/ids.ts';

/** A node that has a session. */
export interface SleepNode {
  readonly node: NodeId;
  readonly phase: Sleeper['phase'];
  /** Whether the node is reachable and not shutting down. */
  readonly isPresent: boolean;
  readonly asksToSleep: boolean;
  readonly mayVote: boolean;
  readonly hasWork: boolean;
  /** Whether it would take a module that is waiting. */
  readonly isWanted: boolean;
  /** Whether it recently failed to hand over its files or its vote in time. */
  readonly isStuck: boolean;
}

export interface SleepFacts {
  readonly leader: NodeId;
  readonly nodes: readonly SleepNode[];
  /** The voters, including the outgoing ones of a configuration change. */
  readonly voters: ReadonlySet<NodeId>;
  readonly standbys: ReadonlySet<NodeId>;
  /** Whether the configuration is committed, and so is every claim that the leader has planned. */
  readonly isSettled: boolean;
  /** Whether a takeover or a merge is unresolved. */
  readonly isPartitioned: boolean;
  /** Whether a node may have the only reachable copy of a file. */
  readonly mayHoldSoleCopies: (node: NodeId) => boolean;
}

export type SleepStep =
  | { readonly type: 'refuse'; readonly node: NodeId; readonly why: string }
  /** `prepare` and `commit` enter the phases `preparing` and `asleep`. `grant` starts the command. */
  | { readonly type: 'prepare' | 'commit' | 'grant'; readonly node: NodeId };

/** Returns the next step for each node that asks to sleep. A node without one keeps waiting. */
export function sleepSteps(facts: SleepFacts): SleepStep[] {
  const { nodes, voters, standbys, leader } = facts;
  const present = new Set(nodes.filter((one) => one.isPresent).map(({ node }) => node));
  const anchors = nodes.filter((one) => one.isPresent && one.mayVote && one.phase === 'awake');
  const isPartitioned = facts.isPartitioned || [...voters].some((voter) => !present.has(voter));
  const refusalOf = (one: SleepNode): string => {
    if (one.hasWork || one.isWanted) return 'there is work for it';
    if (isPartitioned) return 'the cluster is partitioned, or a voter is unreachable';
    if (!anchors.some(({ node }) => node !== one.node)) return 'it is needed for quorum';
    return one.isStuck ? 'no other node has taken over its files or its vote' : '';
  };
  const rank = ({ node }: SleepNode): number =>
    node === leader ? 3 : voters.has(node) ? 2 : standbys.has(node) ? 1 : 0;
  const asking = nodes.filter((one) => one.asksToSleep && one.isPresent);
  let isOneResting = nodes.some(({ phase }) => phase !== 'awake');
  const steps: SleepStep[] = [];
  for (const one of asking.sort((a, b) => rank(a) - rank(b))) {
    const { node, phase } = one;
    const why = refusalOf(one);
    if (why !== '') steps.push({ type: 'refuse', node, why });
    else if (phase === 'awake') {
      if (!isOneResting) steps.push({ type: 'prepare', node });
      isOneResting = true;
    } else if (rank(one) === 0 && facts.isSettled && !facts.mayHoldSoleCopies(node))
      steps.push({ type: phase === 'preparing' ? 'commit' : 'grant', node });
  }
  return steps;
}
