/** Response schemas for the events, progress and logs of a run. */
import { stepResults } from '../../core/lib/log-index.ts';
import * as z from 'zod';
import type { RunEvent } from '../../runtime/api.ts';
import { count, itemTitle, time, timeText } from './common.ts';
import { filesRef, modulePhase, runPhase, streams, waitsFor } from './runs.ts';
import { clusterChanges } from '../../runtime/api/events.ts';
import { presenter } from '../../api/view.ts';

export const runEventSchema = z
  .strictObject({
    sequence: count,
    at: time,
    type: z.enum(['run', 'module', 'copy']),
    runId: z.string(),
    runName: z.string(),
    phase: z.union([runPhase, modulePhase]),
    module: z.string(),
    title: itemTitle,
    node: z.string(),
    attempt: count,
    fence: count,
    durationMs: z.number(),
    note: z.string(),
    printed: z.boolean(),
    hasSummary: z
      .literal(true)
      .exactOptional()
      .meta({ description: "Set if the module's result has a summary" }),
    waitsFor,
    items: count.nullable().meta({
      description:
        'Number of items that the module has expanded into: NAME[0], NAME[1], …, all ready to run',
    }),
    values: z.record(z.string(), z.unknown()).exactOptional().meta({
      description:
        'With `valuesOf`: the output values of a module that has succeeded. With `Prefer: events=final`: those of the module that is named like the run, if they are small or `valuesOf` names it',
    }),
    result: z
      .strictObject({
        files: z.record(z.string(), filesRef),
        log: z.string().exactOptional().meta({
          description: 'The whole log, if it is short and the module was executed only once',
        }),
      })
      .exactOptional()
      .meta({
        description: 'With `results`: the artifacts of a module that has succeeded or failed',
      }),
  })
  .meta({ id: 'RunEvent' });

export const clusterEventSchema = z
  .strictObject({
    sequence: count,
    at: time,
    type: z.enum(['node', 'cell', 'queue']),
    change: z.enum(clusterChanges),
    nodes: z.array(z.string()),
    nodeIds: z.array(z.string()),
    note: z.string(),
  })
  .meta({ id: 'ClusterEvent' });

export const runProgressSchema = z
  .strictObject({
    runId: z.string(),
    etaMs: z
      .number()
      .nullable()
      .meta({ description: 'Estimated time until the run finishes; null if unknown' }),
    streams,
    modules: z.array(
      z.strictObject({
        module: z.string(),
        fraction: z.number().nullable(),
        message: z.string(),
        isPreparing: z.boolean().exactOptional().meta({
          description: "Set while the node resolves or installs the module's packages",
        }),
        etaMs: z.number().nullable(),
        filesAt: time.meta({
          description: 'When the input files were available on the node',
        }),
        beganAt: time,
      }),
    ),
  })
  .meta({ id: 'RunProgress' });

export const logEventSchema = z
  .union([
    z.strictObject({
      type: z.literal('execution'),
      fence: count,
      attempt: count,
      node: z.string(),
      nodeId: z.string(),
      running: z.boolean(),
      from: count.optional().meta({ description: 'Offset of the following output, if not 0' }),
      code: z.string().optional().meta({ description: 'Error code of the execution, if known' }),
      services: z
        .array(z.string())
        .readonly()
        .optional()
        .meta({ description: 'Names of the services that have their own logs' }),
      isRound: z
        .boolean()
        .optional()
        .meta({ description: 'Set for one of the rounds in which a streaming run publishes' }),
    }),
    z
      .strictObject({
        type: z.literal('output'),
        fence: count,
        attempt: count,
        offset: count,
        next: count,
        text: z.string().optional(),
        base64: z.string().optional(),
        times: z
          .array(z.strictObject({ offset: count, at: z.string() }))
          .optional()
          .meta({
            description:
              'With `timestamps`: when the output from each offset on was printed. Absent if the log has no timestamps',
          }),
      })
      .meta({ description: 'Has `text`, or `base64` if the output is not valid UTF-8' }),
    z
      .strictObject({
        type: z.literal('step'),
        fence: count,
        attempt: count,
        number: count.meta({
          description: 'Counts the boundaries of an execution; a resumed stream may repeat some',
        }),
        offset: count,
        at: z.string(),
        name: z.string(),
        result: z.enum(stepResults).optional(),
        exitCode: z.int().nullable().optional(),
        durationMs: z.number().optional(),
      })
      .meta({ description: 'With `steps`: a step begins, or ends if `result` is set' }),
    z.strictObject({
      type: z.literal('lost'),
      fence: count,
      attempt: count,
      node: z.string(),
      why: z.enum(['node', 'dropped', 'silent']),
    }),
    z.strictObject({ type: z.literal('idle') }),
    z.strictObject({ type: z.literal('end'), phase: modulePhase, final: z.boolean() }),
  ])
  .meta({ id: 'LogEvent' });

export const logOutlineSchema = z
  .strictObject({
    events: z.array(logEventSchema).meta({ description: '`execution`, `step` and `lost` events' }),
    next: z.string().meta({
      description: 'Log position to pass as `after` for later events; empty if no output was read',
    }),
  })
  .meta({ id: 'LogOutline' });

export const logHitsSchema = z
  .strictObject({
    count: count.meta({ description: 'Total number of matches' }),
    lines: count.meta({ description: 'Number of matching lines' }),
    places: z.array(z.string()).meta({
      description:
        'Log positions of the last 10,000 matching lines, for use as `after` or `before`',
    }),
  })
  .meta({ id: 'LogHits' });

export type ClusterEventJson = z.infer<typeof clusterEventSchema>;
export type RunEventJson = z.infer<typeof runEventSchema>;
export type RunProgressJson = z.infer<typeof runProgressSchema>;
export type LogHitsJson = z.infer<typeof logHitsSchema>;
export type LogEventJson = z.infer<typeof logEventSchema>;

export function presentEvent(event: RunEvent): RunEventJson {
  return { ...event, at: timeText(event.at) };
}

export const presentClusterEvent = presenter(clusterEventSchema);
