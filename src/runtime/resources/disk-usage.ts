/** Shows what takes the nodes' disk space, and frees it. */
import type { HoldReason } from '../../records/disk-usage.ts';
import { SkeinError } from '../../errors.ts';
import type { NodeView } from '../api.ts';
import type { Resource } from '../client/cluster-client.ts';
import { everyNodeView } from '../client/views/node-views.ts';
import type { DiskAnswer } from '../disk-usage/disk-reports.ts';
import { all, run, wait, type Flow } from '../flow.ts';
import type { NodeRuntime } from '../node-runtime.ts';

type Survey = {
  /** Whether to ask every node instead of only this one. */
  readonly allNodes: boolean;
  /** Whether each node first removes its expired blobs. */
  readonly sweep: boolean;
};

type NodeDiskUsage = {
  readonly nodeId: string;
  readonly name: string;
  readonly status: 'ok' | 'offline' | 'failed';
  readonly error: string;
  readonly freedBytes: number;
  readonly keptPath: string;
  readonly holdings: readonly {
    readonly reason: HoldReason;
    readonly runId: string;
    readonly name: string;
    readonly bytes: number;
    /** The wall time at which the last of the files expires, if that is known. */
    readonly until: number | null;
  }[];
};

export function diskUsageApi(runtime: NodeRuntime) {
  const { context, diskReports } = runtime;

  function* askNodes({ allNodes, sweep }: Survey): Flow<NodeDiskUsage[]> {
    if (allNodes) yield* wait((done) => context.mesh.connectAll(done));
    const nodes = everyNodeView(runtime).filter(({ self }) => allNodes || self);
    const answers = yield* all(nodes.map(({ nodeId }) => diskReports.ask(nodeId, sweep)));
    return nodes.map((node, at) => usageOf(node, answers[at]!, context.ports.clock.wall()));
  }

  return {
    diskUsage(survey: Survey): Promise<NodeDiskUsage[]> {
      return new Promise((resolve, reject) => {
        const stopped = (): void => reject(new SkeinError('NODE_STOPPING', 'the node has stopped'));
        if (context.stopped) return stopped();
        const forget = context.onStop(stopped);
        run(askNodes(survey), {
          done: (nodes) => {
            forget();
            resolve(nodes);
          },
        });
      });
    },
  } satisfies Resource;
}

function usageOf({ nodeId, name }: NodeView, answer: DiskAnswer, now: number): NodeDiskUsage {
  if (typeof answer === 'string')
    return { nodeId, name, status: answer, error: '', freedBytes: 0, keptPath: '', holdings: [] };
  const { error, freedBytes, keptPath } = answer;
  const holdings = answer.holdings.map(({ leftMs, ...holding }) => ({
    ...holding,
    until: leftMs === 0 ? null : now + leftMs,
  }));
  const status = error === '' ? 'ok' : 'failed';
  return { nodeId, name, status, error, freedBytes, keptPath, holdings };
}
