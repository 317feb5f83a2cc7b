/**
 * Describes the fault tolerance of the cluster: how many nodes can fail now, and how to tolerate
 * more. `skein status`, the web UI and the startup log all show this text.
 */
import { majorityOf } from '../../raft/quorum.ts';
import { formatCount, isOrAre, pluralize } from '../../text/count.ts';
import { sizeText } from '../../text/size.ts';
import { toleratedFailures } from '../../text/tolerance.ts';

export interface ClusterCounts {
  /** Number of voters, including offline ones. */
  readonly voters: number;
  /** Number of voters that are responding. */
  readonly alive: number;
  /** Number of responding nodes that store the log but do not vote. */
  readonly standbys: number;
  /**
   * Number of those standbys that are roaming, and so never take over.
   * @default 0
   */
  readonly roaming?: number;
  /**
   * Whether a roaming node is away.
   * @default false
   */
  readonly hasAway?: boolean;
  /** Number of responding nodes of any kind. */
  readonly machines: number;
  /**
   * Number of nodes that have joined but are offline.
   * @default 0
   */
  readonly offline?: number;
  /**
   * Whether a responding node was started with `--no-vote`.
   * @default false
   */
  readonly hasNonVoter?: boolean;
  /**
   * Whether the cluster's only voter also has the only complete copy of the log. Only that voter
   * knows, so the field is undefined on other nodes.
   */
  readonly oneCopy: boolean | undefined;
  /** Whether the reporting node can reach a quorum. */
  readonly quorum: boolean;
  /** How long this node waits before it continues without a quorum. Absent if it never does. */
  readonly takeoverMs?: number | undefined;
  /**
   * Statistics on stored files that lack a second copy. Absent until the leader has reported them.
   */
  readonly files?: {
    readonly singleCopyFiles: number;
    readonly singleCopyBytes: number;
    readonly checking: boolean;
    readonly outOfSpace: boolean;
  };
}

export interface Safety {
  /** Describes how many nodes can fail now. */
  readonly losses: string;
  /** Advice on how to tolerate more failures, or '' if there is none. */
  readonly safer: string;
}

const SMALL_NODE = '`--slots 0` on a Raspberry Pi or a NAS with 1 GB of memory is enough';

export function safetyOf(seats: ClusterCounts): Safety {
  const { files, quorum, voters, alive, standbys, machines } = seats;
  const { losses, safer } = queueSafety(seats);
  // While a node is offline, the remedy is to bring it back and not to add another.
  const queue = { losses, safer: (seats.offline ?? 0) > 0 ? '' : safer };
  if (files === undefined || !quorum || voters === 0 || machines === 1) return queue;
  if (files.singleCopyFiles === 0 && !files.checking)
    return alive - majorityOf(voters) < 2
      ? queue
      : { ...queue, losses: `${queue.losses} (artifacts and logs survive one failure at a time)` };
  const risk =
    files.singleCopyFiles === 0
      ? 'artifacts and logs are still being checked for second copies'
      : `${formatCount(files.singleCopyFiles, 'file')} (${sizeText(files.singleCopyBytes)}) ${pluralize(files.singleCopyFiles, 'has', 'have')} only one copy`;
  const promisesSafety = voters === 1 ? standbys > 0 : alive > majorityOf(voters);
  const gone = alive < voters ? `${voters - alive} of ${voters} voters offline; ` : '';
  return {
    losses: promisesSafety
      ? `${gone}losing a node now could lose data: ${risk}`
      : `${queue.losses}; ${risk}`,
    safer: files.outOfSpace
      ? 'free disk space, raise --blob-quota or add a node'
      : files.singleCopyFiles > 0
        ? 'Skein copies such files in the background, if another node can keep them'
        : '',
  };
}

/** Describes the fault tolerance of the log alone, ignoring artifacts. */
function queueSafety(seats: ClusterCounts): Safety {
  const { voters, alive, quorum, takeoverMs } = seats;
  if (!quorum)
    return {
      losses:
        takeoverMs === undefined
          ? 'this node cannot reach a quorum, and waits for the other nodes'
          : `this node cannot reach a quorum; if that lasts ${Math.ceil(takeoverMs / 1000)} s, it accepts new runs without the other nodes`,
      safer: '',
    };
  if (voters === 0)
    return {
      losses: 'this node does not store the log and has not discovered the voters yet',
      safer: '',
    };
  if (voters === 1) return oneVoter(seats);
  const spare = Math.max(0, alive - majorityOf(voters));
  if (alive < voters) {
    const gone = `${voters - alive} of ${voters} voters ${isOrAre(voters - alive)} offline`;
    const left = spare === 0 ? 'no other voter can fail' : 'only one more voter can fail';
    return {
      losses: `${gone}: ${left} until the offline ${pluralize(voters - alive, 'voter is', 'voters are')} replaced`,
      safer: '',
    };
  }
  return {
    losses: toleratedFailures(spare),
    safer: spare === 1 ? 'with five nodes, any two can fail' : '',
  };
}

function oneVoter(seats: ClusterCounts): Safety {
  const { standbys, machines, oneCopy, takeoverMs, offline = 0, hasNonVoter = false } = seats;
  if (machines === 1 && (offline > 0 || seats.hasAway === true))
    return { losses: 'no other node is online: if this one fails, all work waits', safer: '' };
  if (machines === 1)
    return {
      losses: 'single node: if it fails, all work waits until it returns',
      safer: 'add a second node (`skein invite` prints the command to run on it)',
    };
  if (standbys === 0)
    return {
      losses: 'only the leader stores the log: if it fails, all work waits until it returns',
      safer: hasNonVoter
        ? 'start another node without --no-vote so that it stores the log too'
        : '',
    };
  if (standbys === seats.roaming)
    return {
      losses: 'roaming nodes do not take over: if the leader fails, its runs and schedules wait',
      safer: 'add a node without --roaming',
    };
  return {
    losses:
      oneCopy === true
        ? 'the leader must not fail yet: the other node is still copying the log'
        : takeoverMs === undefined
          ? 'automatic takeover is off: if the leader fails, all work waits until it returns'
          : `either node can fail: the other continues alone after ${Math.ceil(takeoverMs / 1000)} s`,
    safer: `add a third node for immediate failover, including jobs, schedules and exclusive modules (${SMALL_NODE})`,
  };
}
