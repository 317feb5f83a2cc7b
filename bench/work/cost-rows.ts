/** The rows of the `work` benchmark that count CPU time and bytes instead of elapsed time. */
import { measureBatch, type Batch, type BatchCost } from './batch.ts';
import { FLAC, GZIP } from './inputs.ts';
import { bestSpeedUp, breakEvenWorkMs } from './speed-up.ts';
import { NODES, withCluster, type Testbed, type Tool } from './testbed.ts';
import {
  DEFAULT_LINK,
  measureBareTls,
  measureTransfer,
  TCP_LINK,
  WEBSOCKET_LINK,
} from './transfer.ts';

const SLOTS = 2;
const FLAC_TOOLS: readonly Tool[] = ['flac', 'xargs', 'python3', 'ss'];

const WITH_FILES: Batch = { command: 'skein exec -- gzip -k {}', items: 300, files: GZIP };
const WITHOUT_FILES: Batch = { command: 'skein exec -- true {}', items: 300 };

/** Long timeouts keep a busy host from adding elections to the cost. */
const PATIENT_NODES = {
  SKEIN_ELECTION_TIMEOUT: '4s',
  SKEIN_RECONNECT_TIMEOUT: '30s',
  SKEIN_NODE_TIMEOUT: '100s',
  SKEIN_VOTER_TIMEOUT: '200s',
  SKEIN_QUORUM_TIMEOUT: '300s',
};

/** Figures by the words that are printed after them. */
export type Costs = Readonly<Record<string, number>>;

export interface CostRow {
  readonly title: string;
  readonly needs: readonly Tool[];
  measure(round: Round): Promise<Costs>;
}

type Experiment<T> = (testbed: Testbed) => Promise<T>;

/** Runs each experiment once, however many rows use its result. */
export class Round {
  readonly #testbed: Testbed;
  readonly #results = new Map<Experiment<unknown>, Promise<unknown>>();

  constructor(testbed: Testbed) {
    this.#testbed = {
      ...testbed,
      profile: 'wifi',
      nodeEnv: { ...testbed.nodeEnv, ...PATIENT_NODES },
    };
  }

  resultOf<T>(experiment: Experiment<T>): Promise<T> {
    if (!this.#results.has(experiment)) this.#results.set(experiment, experiment(this.#testbed));
    return this.#results.get(experiment) as Promise<T>;
  }
}

function flacWith(runner: string): Batch {
  return { command: `${runner} -- flac --silent -8 {}`, items: 100, files: FLAC };
}

function flacWithXargs(testbed: Testbed): Promise<BatchCost> {
  return measureBatch(testbed, flacWith(`xargs -P ${SLOTS} -I {}`));
}

function flacLocally(testbed: Testbed): Promise<BatchCost> {
  return measureBatch(testbed, flacWith('skein exec --local'));
}

function flacOnCluster(testbed: Testbed): Promise<Record<'fresh' | 'warm', BatchCost>> {
  return withCluster(testbed, SLOTS, async (cluster) => {
    await cluster.start(NODES);
    const fresh = await measureBatch(testbed, flacWith('skein exec'), cluster);
    const warm = await measureBatch(testbed, flacWith('skein exec'), cluster);
    return { fresh, warm };
  });
}

function smallItems(testbed: Testbed): Promise<Record<'withFiles' | 'without', BatchCost>> {
  return withCluster(testbed, SLOTS, async (cluster) => {
    await cluster.start(NODES);
    // The first batch only warms up the nodes.
    await measureBatch(testbed, WITH_FILES, cluster);
    const without = await measureBatch(testbed, WITHOUT_FILES, cluster);
    const withFiles = await measureBatch(testbed, WITH_FILES, cluster);
    return { withFiles, without };
  });
}

function defaultTransfer(testbed: Testbed): Promise<number> {
  return measureTransfer(testbed, DEFAULT_LINK);
}

/** Two inputs in three run on another node, and each result needs a second copy. */
function bytesNeeded({ inputBytes, outputBytes }: BatchCost): number {
  return (inputBytes * (NODES - 1)) / NODES + outputBytes;
}

export const COST_ROWS: readonly CostRow[] = [
  {
    title: 'exec --local: files of 2 MB, flac -8',
    needs: FLAC_TOOLS,
    async measure(round) {
      const xargs = await round.resultOf(flacWithXargs);
      const local = await round.resultOf(flacLocally);
      return {
        'times the CPU of xargs': local.totalMs / xargs.totalMs,
        'ms of CPU per file with xargs': xargs.totalMs / xargs.items,
      };
    },
  },
  {
    title: 'exec on three nodes: files of 2 MB, flac -8',
    needs: FLAC_TOOLS,
    async measure(round) {
      const { totalMs: workMs } = await round.resultOf(flacWithXargs);
      const { fresh, warm } = await round.resultOf(flacOnCluster);
      const shares = { workMs, totalMs: warm.totalMs, entryMs: warm.clientMs + warm.entryNodeMs };
      const inputMb = warm.inputBytes / 1e6;
      return {
        'times the CPU of xargs on fresh nodes': fresh.totalMs / workMs,
        'times the CPU of xargs on warm nodes': warm.totalMs / workMs,
        'is the best possible speed-up on three warm machines': bestSpeedUp(shares),
        'ms of work per MB of input, or more, and three machines beat one':
          breakEvenWorkMs(shares) / inputMb,
        'ms of work per MB is what flac does': workMs / inputMb,
      };
    },
  },
  {
    title: 'The command line and its warm node: files of 2 MB, flac -8',
    needs: FLAC_TOOLS,
    async measure(round) {
      const xargs = await round.resultOf(flacWithXargs);
      const { warm } = await round.resultOf(flacOnCluster);
      return {
        'times the CPU of xargs': (warm.clientMs + warm.entryNodeMs) / xargs.totalMs,
        'ms per file in the command line': warm.clientMs / warm.items,
        'ms per file in its node': warm.entryNodeMs / warm.items,
      };
    },
  },
  {
    title: 'One large file from node to node',
    needs: ['ss'],
    async measure(round) {
      const transfer = await round.resultOf(defaultTransfer);
      const floor = await round.resultOf(measureBareTls);
      return {
        'times the CPU of bare TLS with one hash': transfer / floor,
        's of CPU per GB in both nodes': transfer,
        's of CPU per GB with bare TLS': floor,
      };
    },
  },
  {
    title: 'Bytes between three nodes: files of 2 MB, flac -8',
    needs: FLAC_TOOLS,
    async measure(round) {
      const { fresh, warm } = await round.resultOf(flacOnCluster);
      return {
        'times the bytes needed on fresh nodes': fresh.bytesBetweenNodes / bytesNeeded(fresh),
        'times the bytes needed on warm nodes': warm.bytesBetweenNodes / bytesNeeded(warm),
      };
    },
  },
  {
    title: 'exec on three nodes: an item with 50 KB in and out',
    needs: ['gzip', 'ss'],
    async measure(round) {
      const { withFiles, without } = await round.resultOf(smallItems);
      return {
        "times the nodes' CPU for an item without files": withFiles.nodesMs / without.nodesMs,
        'ms per item in the nodes with files': withFiles.nodesMs / withFiles.items,
        'ms per item in the nodes without files': without.nodesMs / without.items,
        'ms per item in their supervisors with files': withFiles.supervisorsMs / withFiles.items,
        'ms per item in their supervisors without files': without.supervisorsMs / without.items,
      };
    },
  },
];

export const TRANSPORTS_ROW: CostRow = {
  title: 'One large file over each transport',
  needs: ['ss'],
  async measure(round) {
    return {
      's of CPU per GB over the blob stream': await round.resultOf(defaultTransfer),
      's of CPU per GB over libp2p on TCP': await round.resultOf((testbed) =>
        measureTransfer(testbed, TCP_LINK),
      ),
      's of CPU per GB over libp2p on WebSocket': await round.resultOf((testbed) =>
        measureTransfer(testbed, WEBSOCKET_LINK),
      ),
    };
  },
};
