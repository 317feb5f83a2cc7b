/** Gathers the facts for `decideTakeover` from a node's log and from the beacons of other nodes. */
import { nodeOfMember, type CellId, type NodeId } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { CellHost } from '../cell-host.ts';
import type { Beacons } from '../cluster/beacons.ts';
import type { NodeContext } from '../context.ts';
import type { Replica } from '../member/replica.ts';
import type { TakeoverFacts, YieldFacts } from './rule.ts';

export interface FactSources {
  readonly context: NodeContext;
  readonly host: CellHost;
  readonly beacons: Beacons;
  /** The cell that the node works for. */
  readonly cell: CellId | '';
  /** Whether the node has had contact with that cell's leader since it started. */
  readonly hasSeenLeader: boolean;
  /** See `ForkWatch.hasLostVoter`. */
  readonly hasLostVoter: boolean;
  /** See `ForkWatch.hasEmptyVoter`. */
  readonly hasEmptyVoter?: boolean;
}

export function takeoverFacts(sources: FactSources, replica: Replica): TakeoverFacts {
  const { host, beacons } = sources;
  return {
    ...yieldFacts(sources),
    hasUsefulLog: host.isMember || host.holdsRuns,
    hasLostVoter: sources.hasLostVoter,
    isClosed: replica.state.closedFor !== '',
    seesLeader: beacons.leaderOf(replica.cell) !== undefined,
    canElect: sources.hasEmptyVoter !== true && canElect(sources, replica),
  };
}

export function yieldFacts({ context: { init }, host, hasSeenLeader }: FactSources): YieldFacts {
  // A freshly started node may have been replaced long ago.
  const isUpToDate = hasSeenLeader || mutant(init, 'stranger-takes-all') === true;
  return {
    setting: init.takeover ?? 'two',
    isRoaming: init.roaming === true && !mutant(init, 'roaming-takes-over'),
    isSecondOfTwo: host.isSecondOfTwo && isUpToDate,
  };
}

function canElect(sources: FactSources, { config }: Replica): boolean {
  const { context, beacons } = sources;
  // A voter whose node is also a standby has rejoined with a new disk, so its old vote is lost.
  const rejoined = new Set(config.standbys.map(nodeOfMember));
  // A single voter would elect itself. If it is cut off instead, it has transferred its vote.
  const hasTransferredVote = (voter: NodeId): boolean =>
    config.voters.length + config.outgoing.length === 1 &&
    beacons.node(voter)?.beacon.cell?.cutOff === true &&
    !mutant(context.init, 'cut-off-voter-counted');
  return [config.voters, config.outgoing].every((voters) => {
    const available = voters
      .map(nodeOfMember)
      .filter(
        (voter) => !rejoined.has(voter) && !hasTransferredVote(voter) && canVote(sources, voter),
      );
    return voters.length === 0 || 2 * available.length > voters.length;
  });
}

/** Whether the node is alive and still in this cell. */
function canVote({ context, beacons, cell: ownCell }: FactSources, node: NodeId): boolean {
  if (node === context.self) return true;
  const known = beacons.node(node);
  if (known === undefined || !beacons.isFresh(known)) return false;
  const { cell } = known.beacon;
  if (cell?.id !== ownCell) return false;
  // A node whose log is damaged reports no term. It must not keep this one from a successor.
  return cell.term > 0 || beacons.successorOf(cell.id) === undefined;
}
