/** What answers tell of runs and their modules. */
import * as z from 'zod';
import { wordSchemas } from '../../../records/json-schema.ts';
import { Mapped } from '../../../core/lib/json-pieces.ts';
import type {
  ModuleExecutions,
  ModuleView,
  RunSummary,
  RunTable,
  RunView,
} from '../../../runtime/api.ts';
import {
  count,
  marks,
  pauseSchema,
  presentPause,
  termsShape,
  time,
  timeText,
  values,
} from './common.ts';

const status = z.enum(['pending', 'running', 'completed', 'failed']);
export const runPhase = z.enum(['queued', 'running', 'paused', 'succeeded', 'failed', 'cancelled']);
export const modulePhase = z.enum([
  'waiting',
  'ready',
  'claimed',
  'running',
  'succeeded',
  'cached',
  'failed',
  'skipped',
  'cancelled',
]);

export const runSummaryShape = {
  runId: z.string(),
  shortId: z.string(),
  name: z.string(),
  phase: runPhase,
  status,
  submittedAt: time,
  startedAt: time,
  finishedAt: time,
  modules: z.strictObject({
    total: count,
    succeeded: count,
    failed: count,
    claimed: count,
    ready: count,
    waiting: count,
    cancelled: count,
    skipped: count,
  }),
  reason: z.string(),
  priority: count,
  paused: pauseSchema,
  rerunOf: z.string().meta({ description: 'The run that this one runs again, or empty' }),
  concurrency: z
    .strictObject({
      group: z.string(),
      waitsFor: z.string().meta({ description: 'The run that has to end first, or empty' }),
    })
    .exactOptional()
    .meta({ description: 'Only of runs with `concurrency`' }),
};

const filesRef = z
  .strictObject({
    kind: z.enum(['file', 'program', 'tree']),
    cid: z.string(),
    name: z.string(),
    size: count,
    count,
    marks: marks.exactOptional(),
    details: z
      .strictObject({ cid: z.string(), digest: z.string() })
      .exactOptional()
      .meta({ description: 'Of a tree: what is known of its files besides their list' }),
  })
  .meta({ description: 'file, program: the blob is the file. tree: the blob lists files' });

const logRef = z
  .strictObject({
    cid: z.string(),
    size: count,
    cut: count.meta({ description: 'Bytes that were not kept' }),
    cutAt: count,
  })
  .nullable()
  .meta({ description: 'The blob with all that it printed; null: the tail is all' });

/** Of an execution. */
const memoryShape = {
  memoryUsed: count.exactOptional().meta({
    description: 'Most memory that its processes had at one time, in bytes; 0 when it is not known',
  }),
  memoryAsked: count
    .exactOptional()
    .meta({ description: 'Memory that was reserved for it, bytes' }),
};

const moduleView = z.strictObject({
  name: z.string(),
  item: z
    .strictObject({ of: z.string(), index: count, name: z.string().optional() })
    .nullable()
    .meta({
      description:
        'Of an item of a foreach: which module it is an item of, where it stands in its list, and what it is called (empty for files)',
    }),
  items: count
    .nullable()
    .meta({ description: 'How many items it has, once the list of its foreach is known' }),
  phase: modulePhase,
  status,
  needs: z.array(z.string()),
  node: z.string(),
  nodeId: z.string(),
  attempt: count,
  losses: count,
  fence: count,
  startedAt: time,
  durationMs: z.number(),
  ...memoryShape,
  values,
  exitCode: z.int().nullable(),
  error: z.strictObject({ code: z.string(), message: z.string() }).nullable(),
  tail: z.string(),
  log: logRef,
  earlierExecutions: count.meta({
    description: 'Executions that do not count, whose output can be read too, or is lost',
  }),
  files: z.record(z.string(), filesRef),
  holders: z
    .array(z.strictObject({ node: z.string(), nodeId: z.string(), alive: z.boolean() }))
    .meta({ description: 'Nodes that have the files' }),
  generation: count,
  note: z.string(),
  priority: count,
  limits: z.array(z.strictObject({ key: z.string(), max: count })),
  copy: z
    .strictObject({ node: z.string(), nodeId: z.string(), fence: count, startedAt: time })
    .nullable()
    .meta({ description: 'The second copy of a hedged module, executed beside the first' }),
  ...wordSchemas,
  ...termsShape,
});

const policy = z.strictObject({
  priority: count,
  parallelMax: count.meta({ description: '0 = as many as there is room for' }),
  barrier: z.enum(['none', 'wave']),
});

export const runSummarySchema = z.strictObject(runSummaryShape).meta({ id: 'RunSummary' });
export const runViewSchema = z
  .strictObject({ ...runSummaryShape, policy, params: values, moduleList: z.array(moduleView) })
  .meta({ id: 'Run' });
export const moduleListSchema = z
  .strictObject({ count, modules: z.array(moduleView) })
  .meta({ id: 'ModuleList' });
const column = <T extends z.ZodType>(cell: T): z.ZodArray<T> => z.array(cell);
const position = z.int().min(-1);
const executionState = z.enum(['running', 'succeeded', 'failed', 'lost', 'returned', 'stopped']);
export const runTableSchema = z
  .strictObject({
    sequence: count.meta({ description: 'Events after it are not in the table' }),
    run: z.strictObject(runSummaryShape),
    params: values,
    nodes: z.array(z.string()),
    modules: z
      .strictObject({
        name: column(z.string()),
        phase: column(modulePhase),
        node: column(position),
        attempt: column(count),
        startedAfterMs: column(z.number()),
        durationMs: column(z.number()),
        readyAfterMs: column(z.number()).exactOptional(),
        filesMs: column(z.number()).exactOptional(),
        beganMs: column(z.number()).exactOptional(),
        needs: column(z.array(count)),
        itemOf: column(position),
        demand: column(position).exactOptional(),
      })
      .meta({ description: 'Columns: the same position in each is the same module; -1 = none' }),
    demands: z
      .array(
        z.strictObject({
          slots: z.number(),
          effectful: z.boolean(),
          nodes: column(count)
            .nullable()
            .meta({ description: 'Who has what it takes; null = all' }),
        }),
      )
      .exactOptional()
      .meta({ description: 'What modules ask of their nodes, where it is more than a slot' }),
    itemNames: z
      .array(z.strictObject({ of: count, names: z.array(z.string()) }))
      .exactOptional()
      .meta({
        description: 'What items are called, by the position of their module, in their order',
      }),
    terms: z
      .array(z.strictObject({ module: count, ...termsShape }))
      .exactOptional()
      .meta({
        description:
          'Of modules that have an `if` or may fail; items go with their module unless they are listed',
      }),
    cleansUp: z.boolean().exactOptional().meta({
      description: 'It was cancelled and cleans up: another cancel ends that, too',
    }),
    past: z
      .strictObject({
        module: column(count),
        node: column(position),
        state: column(executionState),
        readyAfterMs: column(z.number()),
        startedAfterMs: column(z.number()),
        filesMs: column(z.number()),
        beganMs: column(z.number()),
        endedAfterMs: column(z.number()),
      })
      .exactOptional()
      .meta({ description: 'Executions that do not count, as columns, too' }),
    failures: z.array(
      z.strictObject({
        module: count,
        exitCode: z.int().nullable(),
        error: z.strictObject({ code: z.string(), message: z.string() }).nullable(),
        tail: z.string(),
        note: z.string(),
      }),
    ),
  })
  .meta({ id: 'RunTable' });
export const moduleSchema = moduleView.meta({ id: 'Module' });
export const moduleExecutionsSchema = z
  .strictObject({
    runId: z.string(),
    module: z.string(),
    count,
    executions: z.array(
      z.strictObject({
        fence: count,
        attempt: count,
        node: z.string(),
        nodeId: z.string(),
        state: executionState.meta({
          description:
            'returned: its node handed it back. stopped: it was cancelled, or another was quicker',
        }),
        code: z.string().meta({ description: 'Of its error, or empty' }),
        readyAt: time,
        claimedAt: time.meta({ description: 'When it was given to its node' }),
        filesAt: time.meta({ description: 'When the files that it takes were there' }),
        beganAt: time,
        endedAt: time,
        durationMs: z.number().meta({ description: 'For how long it ran, as its node says' }),
        ...memoryShape,
      }),
    ),
  })
  .meta({ id: 'ModuleExecutions' });

export const acceptedSchema = z
  .strictObject({ runId: z.string(), requestKey: z.string(), duplicate: z.boolean(), status })
  .meta({ id: 'Accepted' });

export type RunSummaryJson = z.infer<typeof runSummarySchema>;
export type RunJson = z.infer<typeof runViewSchema>;
export type RunTableJson = z.infer<typeof runTableSchema>;
export type ModuleListJson = z.infer<typeof moduleListSchema>;
export type ModuleJson = RunJson['moduleList'][number];
export type ModuleExecutionsJson = z.infer<typeof moduleExecutionsSchema>;
export type AcceptedJson = z.infer<typeof acceptedSchema>;

export function presentSummary(run: RunSummary): RunSummaryJson {
  const {
    runId,
    shortId,
    name,
    phase,
    status: word,
    submittedAt,
    startedAt,
    finishedAt,
    modules,
    reason,
    priority,
    paused,
    rerunOf,
    concurrency,
  } = run;
  return {
    runId,
    shortId,
    name,
    phase,
    status: word,
    submittedAt: timeText(submittedAt),
    startedAt: timeText(startedAt),
    finishedAt: timeText(finishedAt),
    modules,
    reason,
    priority,
    paused: presentPause(paused),
    rerunOf,
    ...(concurrency === undefined ? {} : { concurrency: { ...concurrency } }),
  };
}

export function presentRun(run: RunView): RunJson {
  return { ...shownRun(run), moduleList: run.moduleList.map(presentModule) };
}

/** A `RunJson` whose modules are made as they are written. */
export function shownRun(run: RunView): Omit<RunJson, 'moduleList'> & {
  readonly moduleList: Mapped<ModuleView>;
} {
  return {
    ...presentSummary(run),
    policy: run.policy,
    params: run.params,
    moduleList: new Mapped(run.moduleList, presentModule),
  };
}

export function presentTable({ run, ...table }: RunTable): RunTableJson {
  return { ...table, run: presentSummary(run) } as RunTableJson;
}

/** A `ModuleListJson`, in the same way. */
export function shownModules({ moduleList }: RunView): Omit<ModuleListJson, 'modules'> & {
  readonly modules: Mapped<ModuleView>;
} {
  return { count: moduleList.length, modules: new Mapped(moduleList, presentModule) };
}

export function presentExecutions({
  runId,
  module,
  executions,
}: ModuleExecutions): ModuleExecutionsJson {
  return {
    runId,
    module,
    count: executions.length,
    executions: executions.map((execution) => ({
      ...execution,
      readyAt: timeText(execution.readyAt),
      claimedAt: timeText(execution.claimedAt),
      filesAt: timeText(execution.filesAt),
      beganAt: timeText(execution.beganAt),
      endedAt: timeText(execution.endedAt),
    })),
  };
}

export function presentModule(module: ModuleView): ModuleJson {
  return {
    ...module,
    item: module.item && { ...module.item },
    needs: [...module.needs],
    values: module.values,
    files: { ...module.files },
    holders: module.holders.map((holder) => ({ ...holder })),
    limits: [...module.limits],
    copy: module.copy && { ...module.copy, startedAt: timeText(module.copy.startedAt) },
    startedAt: timeText(module.startedAt),
  };
}
