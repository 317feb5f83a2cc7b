/**
 * How safe the queue is, in words: which machines may be lost now, and how to be able to lose more. `status`, the page and the
 * start of a node say what stands here.
 */
import { sizeText } from '../../lib/size-text.ts';
import { majorityOf } from '../../raft/quorum.ts';
import { counted } from './format.ts';

export interface Seats {
  /** Machines that vote, also those that are gone. */
  readonly voters: number;
  /** Those of them that answer. */
  readonly alive: number;
  /** Machines that answer and keep the log without a vote. */
  readonly standbys: number;
  /** All that answer. */
  readonly machines: number;
  /** The only voter has no standby with everything. Only that one knows; undefined elsewhere. */
  readonly oneCopy: boolean | undefined;
  /** The node that says it hears a majority. */
  readonly quorum: boolean;
  /** Retained files that lack a second copy, if the leader has reported them. */
  readonly files?: {
    readonly singleCopyFiles: number;
    readonly singleCopyBytes: number;
    readonly checking: boolean;
    readonly outOfSpace: boolean;
  };
}

export interface Safety {
  /** What may be lost now. */
  readonly losses: string;
  /** What to do to be able to lose more; '' = nothing. */
  readonly safer: string;
}

const SMALL_NODE = '`--slots 0`, on a Pi or a NAS, 131 MB of memory';

export function safetyOf(seats: Seats): Safety {
  const { files, quorum, voters, alive, standbys, machines } = seats;
  const queue = queueSafety(seats);
  if (files === undefined || !quorum || voters === 0 || machines === 1) return queue;
  if (files.singleCopyFiles === 0 && !files.checking)
    return alive - majorityOf(voters) < 2
      ? queue
      : { ...queue, losses: `${queue.losses} (artifacts and logs survive one loss at a time)` };
  const risk =
    files.singleCopyFiles === 0
      ? 'artifacts and logs are still being checked for second copies'
      : `${counted(files.singleCopyFiles, 'file')} (${sizeText(files.singleCopyBytes)}) ${files.singleCopyFiles === 1 ? 'has' : 'have'} only one copy`;
  const promisesSafety = voters === 1 ? standbys > 0 : alive > majorityOf(voters);
  const gone = alive < voters ? `${voters - alive} of ${voters} voters offline; ` : '';
  return {
    losses: promisesSafety
      ? `${gone}losing a node now could lose data: ${risk}`
      : `${queue.losses}; ${risk}`,
    safer: files.outOfSpace ? 'free disk space, raise --blob-quota or add a node' : '',
  };
}

/** Considers the log alone. */
function queueSafety(seats: Seats): Safety {
  const { voters, alive, quorum } = seats;
  if (!quorum)
    return {
      losses: 'this node hears no majority: if that lasts for 15 s it goes on without the others',
      safer: '',
    };
  if (voters === 0)
    return { losses: 'this node keeps no log, and has not heard yet who does', safer: '' };
  if (voters === 1) return oneVoter(seats);
  const spare = Math.max(0, alive - majorityOf(voters));
  if (alive < voters) {
    const gone = `${voters - alive} of ${voters} machines that vote ${voters - alive === 1 ? 'is' : 'are'} gone`;
    const left = spare === 0 ? 'no other one may be lost' : 'one more may be lost';
    return { losses: `${gone}: ${left} until others take their place`, safer: '' };
  }
  return spare === 1
    ? { losses: 'any one may be lost', safer: 'with five machines any two may be lost' }
    : { losses: 'any two may be lost', safer: '' };
}

function oneVoter({ standbys, machines, oneCopy }: Seats): Safety {
  if (machines === 1)
    return {
      losses: 'one machine: when it is lost, all waits until it is back',
      safer: 'start Skein on a second one: `skein key show` prints what to type there',
    };
  if (standbys === 0)
    return {
      losses:
        'only the machine that leads has the log: when it is lost, all waits until it is back',
      safer: 'let others vote, too: those that were started with --no-vote do not',
    };
  return {
    losses:
      oneCopy === true
        ? 'the one that leads must not be lost yet: the other one is still copying the log'
        : 'either one may be lost: the other one goes on alone after 15 s',
    safer: `with a third small node (${SMALL_NODE}) all goes on at once, also what only one machine may execute`,
  };
}
