/** Response schemas for the cluster and its nodes. */
import * as z from 'zod';
import { healthCodes } from '../../core/text/health.ts';
import { type Capabilities, nodeCapabilities } from '../../records/capabilities.ts';
import { schemaOf } from '../../records/json-schema.ts';
import type { ClusterStatus, NodeView } from '../../runtime/api.ts';
import {
  count,
  itemTitle,
  json,
  pauseSchema,
  time,
  triggerProblemShape,
  execCommand,
} from './common.ts';
import { executionState } from './runs.ts';
import { presenter } from '../../api/view.ts';

const trouble = {
  code: z.string().meta({ description: 'Code of the node condition, such as `disk-full`' }),
  text: z.string(),
  forMs: z.number(),
};
const build = {
  version: z.string(),
  commit: z.string().exactOptional().meta({
    description:
      'The Git commit that was built, followed by `-dirty` if files had changed; absent if unknown',
  }),
  level: count
    .exactOptional()
    .meta({ description: 'The highest format level that the node supports; absent if unknown' }),
};
export const nodeViewSchema = z
  .strictObject({
    nodeId: z.string(),
    name: z.string(),
    state: z.enum(['alive', 'suspect', 'draining', 'dead']),
    stopped: z
      .literal(true)
      .exactOptional()
      .meta({ description: 'Set if the node is offline because it was shut down' }),
    asleep: z
      .literal(true)
      .exactOptional()
      .meta({ description: 'Set if the node is offline because `--on-idle` has put it to sleep' }),
    away: z
      .literal(true)
      .exactOptional()
      .meta({ description: 'Set if the node is unreachable and runs with `--roaming`' }),
    role: z.enum(['leader', 'voter', 'standby', 'worker']),
    self: z.boolean(),
    addresses: z.array(z.string()),
    transport: z.enum(['tcp', 'websocket', 'relay']).exactOptional().meta({
      description:
        'How the responding node is connected to this one; absent if it is not, and for itself',
    }),
    addressInUse: z.string().exactOptional().meta({
      description:
        "This node's address on its direct connection to the responding node, such as `192.168.1.6:9000`",
    }),
    capabilities: schemaOf(nodeCapabilities, json) as z.ZodType<Capabilities>,
    slotsUsed: z.number(),
    gpusUsed: z.array(count).readonly().exactOptional().meta({
      description:
        'Positions in `capabilities.gpuDevices` of the GPUs in use; absent if there are none',
    }),
    load: z.number(),
    memoryUsed: count.exactOptional().meta({ description: 'In bytes; absent if unknown' }),
    diskFree: count
      .exactOptional()
      .meta({ description: 'Free bytes on the disk that holds the data directory' }),
    diskTotal: count.exactOptional(),
    receiveBytesPerSecond: z
      .number()
      .meta({ description: 'Measured speed of blob downloads; 0 if not measured yet' }),
    sendBytesPerSecond: z
      .number()
      .exactOptional()
      .meta({ description: 'Measured speed of blob uploads; 0 or absent if not measured yet' }),
    roundTripMs: z.number().exactOptional().meta({
      description:
        'Shortest recent round trip of a request for a blob; 0 or absent if not measured yet',
    }),
    lastSeenMs: z.number(),
    onlineSince: time.exactOptional().meta({
      description:
        'When the node last joined or rejoined the cluster; absent if offline or unknown',
    }),
    ...build,
    troubles: z.array(z.strictObject(trouble)).optional(),
  })
  .meta({ id: 'Node' });
export const wakeSchema = z
  .strictObject({
    sentBy: z.string().meta({ description: 'Name of the node that sends the packet' }),
  })
  .meta({ id: 'NodeWake' });
export const nodeListSchema = z
  .strictObject({ count, nodes: z.array(nodeViewSchema) })
  .meta({ id: 'NodeList' });

export const nodeWorkSchema = z
  .strictObject({
    count,
    modules: z.array(
      z.strictObject({
        runId: z.string(),
        shortId: z.string(),
        run: z.string(),
        command: execCommand,
        module: z.string(),
        title: itemTitle,
        attempt: count,
        startedAt: time,
      }),
    ),
  })
  .meta({ id: 'NodeWork' });

const samples = z.array(z.number().nullable());
export const nodeHistorySchema = z
  .strictObject({
    stepMs: z
      .number()
      .meta({ description: 'Interval between samples (5 s); the last sample is the current one' }),
    load: samples,
    slotsUsed: samples,
    memoryUsed: samples.meta({ description: 'In bytes' }),
    diskFree: samples.meta({ description: 'In bytes' }),
  })
  .meta({
    id: 'NodeHistory',
    description: 'Samples of the last ten minutes; null where the node sent no report',
  });

const span = { from: time, to: time };
export const activitySchema = z
  .strictObject({
    since: time,
    now: time,
    stepMs: z.number(),
    bars: z.array(
      z.strictObject({
        node: z.string(),
        run: z.string(),
        name: z.string(),
        module: z.string(),
        title: z
          .string()
          .exactOptional()
          .meta({ description: 'The name under which an item is shown' }),
        state: executionState,
        ...span,
      }),
    ),
    busy: z
      .array(z.strictObject({ node: z.string(), at: time, ms: z.number(), failed: count }))
      .meta({
        description:
          'Totals of the executions shorter than `stepMs`, by start time. Longer ones are in `bars`',
      }),
    led: z
      .array(z.strictObject({ node: z.string(), ...span }))
      .meta({ description: 'The periods during which each node was the leader' }),
  })
  .meta({ id: 'Activity' });

export const joinSchema = z
  .strictObject({
    commands: z.array(z.string()).meta({
      description:
        'Commands that start another node of this cluster, best first. They need the cluster key, which `skein key show` prints',
    }),
  })
  .meta({ id: 'Join' });

const affected = z.strictObject({
  count,
  modules: z
    .array(z.string())
    .meta({ description: 'The first affected modules, such as `ab3d/encode`' }),
  bytes: count,
});
export const nodeLossSchema = z
  .strictObject({
    node: z.string(),
    nodeId: z.string(),
    summary: z.array(z.string()).meta({ description: 'The prediction as readable sentences' }),
    leads: z.boolean(),
    successors: z
      .array(z.string())
      .meta({ description: 'Nodes that could become the leader; empty if quorum would be lost' }),
    lossesTolerated: count.meta({ description: 'How many more voters could fail afterwards' }),
    restarted: affected.meta({ description: 'Running modules that would restart on another node' }),
    effectful: affected.meta({
      description: 'Running effectful modules, which restart only once they have certainly stopped',
    }),
    remade: affected.meta({
      description: 'Finished modules that would rerun because only this node has their artifacts',
    }),
    failing: affected.meta({
      description: 'Effectful modules whose artifacts only this node has; their runs would fail',
    }),
    gone: affected.meta({ description: 'Modules of finished runs whose artifacts would be lost' }),
    stranded: affected.meta({ description: 'Modules whose requirements only this node meets' }),
  })
  .meta({ id: 'NodeLoss' });

const seat = z.strictObject({ nodeId: z.string(), name: z.string(), alive: z.boolean() });
export const statusSchema = z
  .strictObject({
    clusterName: z.string(),
    health: z
      .strictObject({
        code: z.enum(healthCodes),
        severity: z.enum(['ok', 'warning', 'error']),
        summary: z.string().meta({ description: 'The state in a few words' }),
        details: z.array(z.string()).meta({ description: 'What still works and what to do' }),
        online: count.meta({ description: 'The number of reachable nodes' }),
        asleep: z.array(z.string()).readonly().exactOptional().meta({
          description: 'Names of the nodes that sleep on purpose; absent if there are none',
        }),
        away: z.array(z.string()).readonly().exactOptional().meta({
          description: 'Names of the unreachable roaming nodes; absent if there are none',
        }),
        rejecting: z.array(z.string()).readonly().exactOptional().meta({
          description:
            'Names of the offline nodes whose address responds but rejects the handshake, most likely because the cluster keys differ',
        }),
        leftOut: z.array(z.string()).readonly().exactOptional().meta({
          description: 'Names of the unreachable nodes that a key rotation left out',
        }),
        takeoverMs: z.number().exactOptional().meta({
          description:
            'How long this node waits before it continues without a quorum; absent if it never does',
        }),
        takeover: z.strictObject({ inSeconds: count, yields: z.boolean() }).exactOptional().meta({
          description:
            'Set during that wait. If `yields` is true, the node will leave earlier runs to the others',
        }),
        offline: z.array(
          z.strictObject({ nodeId: z.string(), name: z.string(), stopped: z.boolean() }),
        ),
      })
      .meta({ description: 'Health, judged by the nodes that have joined and were not removed' }),
    node: z.strictObject({
      nodeId: z.string(),
      name: z.string(),
      phase: z.enum(['seeking', 'joining', 'member', 'worker', 'stalled', 'stopping', 'damaged']),
      ...build,
    }),
    asOf: z.iso.datetime().exactOptional().meta({
      description:
        'When the node last had contact with a quorum. Its data dates from that time. Absent while the node has contact',
    }),
    cellId: z.string(),
    term: count,
    leader: z.string(),
    leaderId: z.string(),
    voters: z.array(seat),
    standbys: z.array(seat),
    quorum: z.boolean().meta({ description: 'Whether the node accepts writes. See also `cutOff`' }),
    cutOff: z.literal(true).exactOptional().meta({
      description:
        'Set while the node waits for the other side of a partition without a leader. It answers reads from its last known state, and accepts new runs, but does not continue earlier ones',
    }),
    lossesTolerated: count,
    advice: z.string().meta({ description: 'Which nodes can fail now, as readable text' }),
    safer: z
      .string()
      .exactOptional()
      .meta({ description: 'How to improve fault tolerance; empty if there is no advice' }),
    apart: z
      .strictObject({
        nodes: z.array(z.strictObject({ nodeId: z.string(), name: z.string() })),
        yields: z.boolean().meta({
          description:
            'Whether this side leaves the shared runs to the unreachable nodes, until an operator confirms that those nodes are permanently gone',
        }),
      })
      .exactOptional()
      .meta({
        description:
          'Unreachable nodes that may be continuing the same runs as this side of the partition',
      }),
    merges: z
      .array(
        z.strictObject({
          nodeId: z.string(),
          name: z.string().meta({ description: 'The node that reports the merge' }),
          from: z.string().meta({ description: 'The cell that sends its runs' }),
          into: z.string().meta({ description: 'The cell that imports the runs' }),
          forMs: count,
          runsLeft: count,
          bytesLeft: count.meta({ description: 'Remaining bytes of the runs in transit' }),
          blocked: z.strictObject({ code: z.string(), text: z.string() }).exactOptional().meta({
            description:
              'Why the merge is blocked: unreachable, waiting, upgrade-needed, too-large or refused',
          }),
        }),
      )
      .exactOptional()
      .meta({ description: 'Merges with other cells that are in progress or blocked' }),
    undelivered: z
      .array(
        z.strictObject({
          receiver: z.string().meta({ description: 'Empty if a pipeline lists the receiver' }),
          pipeline: z.string().meta({ description: 'The pipeline that lists the receiver' }),
          address: z.string().meta({ description: 'The scheme and host of the address' }),
          state: z.enum(['retrying', 'failed']),
          error: z.string(),
          since: z.string().meta({ description: 'When deliveries began to fail' }),
          failed: count.meta({ description: 'Notifications that were given up' }),
          dropped: count.meta({ description: 'Notifications dropped from the full outbox' }),
          trigger: z.string().exactOptional().meta({
            description: 'The trigger, if the receiver is the forge that gets its commit statuses',
          }),
        }),
      )
      .exactOptional()
      .meta({ description: 'Receivers of notifications whose latest delivery did not succeed' }),
    triggerProblems: z
      .array(z.strictObject({ trigger: z.string(), ...triggerProblemShape }))
      .exactOptional()
      .meta({ description: 'The ten oldest problems of triggers' }),
    commitIndex: count,
    appliedIndex: count,
    nodes: count,
    slots: z.strictObject({ total: z.number(), used: z.number() }),
    runs: z.strictObject({ live: count, finished: count }),
    queuePaused: pauseSchema,
    troubles: z
      .array(z.strictObject({ nodeId: z.string(), name: z.string(), ...trouble }))
      .optional(),
    replication: z
      .strictObject({
        singleCopyFiles: count.meta({ description: 'Files that exactly one online node has' }),
        singleCopyBytes: count,
        offlineFiles: count.meta({ description: 'Files that only offline nodes have' }),
        offlineBytes: count,
        awayFiles: count.exactOptional().meta({
          description: 'Files that only absent roaming nodes have. They are not in `offlineFiles`',
        }),
        checking: z.boolean().meta({
          description:
            'The leader is still counting after a change of nodes; the numbers may be too low',
        }),
        outOfSpace: z.boolean().meta({
          description: 'Some files cannot be copied because no other node has space for them',
        }),
      })
      .exactOptional()
      .meta({
        description: 'Retained artifacts, logs and submitted files that lack a second copy',
      }),
    neighbours: z
      .array(
        z.strictObject({
          address: z.string().meta({ description: 'For an `inbound` neighbour, only its host' }),
          source: z.enum(['bootstrap', 'discovered', 'inbound']),
        }),
      )
      .exactOptional()
      .meta({
        description:
          'Up to 8 nodes with another cluster key that this node met in the last minute. They do not affect `health`',
      }),
    httpUrl: z.string(),
    bootstrap: z.array(z.string()).exactOptional().meta({
      description: "This node's bootstrap addresses, as multiaddrs. Event streams omit them",
    }),
    cgroupsProblem: z
      .string()
      .exactOptional()
      .meta({ description: "Why this node's modules have no cgroups. Event streams omit it" }),
  })
  .meta({ id: 'Status' });

export const healthSchema = z
  .looseObject({ status: z.enum(['healthy', 'unhealthy']) })
  .meta({ id: 'Health' });

export type NodeLossJson = z.infer<typeof nodeLossSchema>;
export type NodeJson = z.infer<typeof nodeViewSchema>;
export type NodeWorkJson = z.infer<typeof nodeWorkSchema>;
export type NodeListJson = z.infer<typeof nodeListSchema>;
export type StatusJson = z.infer<typeof statusSchema>;

/** The nodes that are new or have changed, and the IDs of nodes that were removed. */
export interface NodeChangesJson {
  readonly nodes: readonly NodeJson[];
  readonly gone: readonly string[];
  /** Set if `nodes` lists every node, so that any other node has been removed. */
  readonly complete?: true;
}

export const presentNode: (node: NodeView) => NodeJson = presenter(nodeViewSchema);
const formatStatus = presenter(statusSchema);

export type ActivityJson = z.infer<typeof activitySchema>;

/** @param httpUrl The URL of this node's HTTP server, or '' if it listens only on its socket. */
export function presentStatus(
  { asOf, undelivered, ...cluster }: ClusterStatus,
  httpUrl: string,
): StatusJson {
  return formatStatus({
    ...cluster,
    ...(asOf !== undefined && { asOf: new Date(asOf).toISOString() }),
    ...(undelivered && {
      undelivered: undelivered.map((one) => ({ ...one, since: new Date(one.since).toISOString() })),
    }),
    httpUrl,
  });
}

/** Leaves out the problems of other triggers and pipelines, unless `triggers` is undefined. */
export function statusOfTriggers(
  status: StatusJson,
  triggers: readonly string[] | undefined,
): StatusJson {
  if (triggers === undefined) return status;
  const { undelivered: _undelivered, triggerProblems = [], ...rest } = status;
  const own = triggerProblems.filter(({ trigger }) => triggers.includes(trigger));
  return { ...rest, ...(own.length > 0 && { triggerProblems: own }) };
}
