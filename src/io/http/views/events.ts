/** What is told of a run while it goes on: what happened, how far it is, what its modules print. */
import * as z from 'zod';
import type { ClusterEvent, RunEvent, RunProgress } from '../../../runtime/api.ts';
import { count, itemTitle, time, timeText } from './common.ts';
import { modulePhase, runPhase } from './runs.ts';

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
    items: count.nullable().meta({
      description:
        'The module has so many items from now on: modules NAME[0], NAME[1], …, ready to run',
    }),
  })
  .meta({ id: 'RunEvent' });

export const clusterEventSchema = z
  .strictObject({
    sequence: count,
    at: time,
    type: z.enum(['node', 'cell', 'queue']),
    change: z.enum([
      'came',
      'left',
      'lost',
      'drained',
      'undrained',
      'leads',
      'voters',
      'paused',
      'resumed',
    ]),
    nodes: z.array(z.string()),
    nodeIds: z.array(z.string()),
    note: z.string(),
  })
  .meta({ id: 'ClusterEvent' });

export const runProgressSchema = z
  .strictObject({
    runId: z.string(),
    etaMs: z.number().nullable().meta({ description: 'Until the run ends, as far as is known' }),
    modules: z.array(
      z.strictObject({
        module: z.string(),
        fraction: z.number().nullable(),
        message: z.string(),
        etaMs: z.number().nullable(),
        filesAt: time.exactOptional().meta({
          description: 'When the files that it takes were there',
        }),
        beganAt: time.exactOptional(),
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
      from: count.optional().meta({ description: 'What follows begins at this byte, if not at 0' }),
      code: z.string().optional().meta({ description: 'Why it failed, if that is known' }),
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
      })
      .meta({ description: 'text; base64 where it is no UTF-8' }),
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

export const logHitsSchema = z
  .strictObject({
    count: count.meta({ description: 'All hits' }),
    lines: count.meta({ description: 'Lines with one or more' }),
    places: z.array(z.string()).meta({
      description: 'Where the last of these lines begin, for `after` and `before` of the log',
    }),
  })
  .meta({ id: 'LogHits' });

export type ClusterEventJson = z.infer<typeof clusterEventSchema>;
export type RunEventJson = z.infer<typeof runEventSchema>;
export type RunProgressJson = z.infer<typeof runProgressSchema>;
export type LogHitsJson = z.infer<typeof logHitsSchema>;
export type LogEventJson = z.infer<typeof logEventSchema>;

export function presentProgress({ modules, ...run }: RunProgress): RunProgressJson {
  return {
    ...run,
    modules: modules.map((module) => ({
      ...module,
      filesAt: timeText(module.filesAt ?? 0),
      beganAt: timeText(module.beganAt ?? 0),
    })),
  };
}

export function presentEvent(event: RunEvent): RunEventJson {
  return { ...event, at: timeText(event.at) };
}

export function presentClusterEvent(event: ClusterEvent): ClusterEventJson {
  const { at, nodes, nodeIds } = event;
  return { ...event, at: timeText(at), nodes: [...nodes], nodeIds: [...nodeIds] };
}
