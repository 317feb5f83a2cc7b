/** Response schemas for runs and their modules. */
import * as z from 'zod';
import { passthroughSchemas } from '../../records/json-schema.ts';
import { mappedLazily, type MappedList } from '../../core/lib/json-pieces.ts';
import type { ModuleView, RunSummary, RunTable, RunView } from '../../runtime/api.ts';
import {
  count,
  marks,
  pauseSchema,
  conditionFieldsShape,
  time,
  timeText,
  values,
  execCommand,
} from './common.ts';
import { waitKinds } from '../../records/automation/wait.ts';
import { presenter, declaredFields } from '../../api/view.ts';
import { runPhases } from '../../core/cell/spec/events.ts';
import { executionEnds } from '../../core/cell/state/state.ts';
import type { LazyRunView } from '../../runtime/client/views/views.ts';
import { runStates } from '../../core/text/run-states.ts';

const approvers = z
  .array(z.string())
  .exactOptional()
  .meta({ description: 'The only names that may answer. Absent if the approval names none' });

export const status = z.enum(['pending', 'running', 'completed', 'failed']);
export const runPhase = z.enum(runPhases);
export const runState = z.enum(runStates).meta({
  description:
    'Refines the phase. An unfinished job is `executing`, `ready` or `delayed`. A failure is `repaired` once a rerun has succeeded, and `rerun` if a newer attempt stands for it. `replaced` means cancelled in favour of another run',
});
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

export const streams = z.boolean().exactOptional().meta({
  description:
    "True if the run does not fit on the nodes, which keep an item's files only until it is delivered",
});

const spelledParams = z
  .record(z.string(), z.string())
  .exactOptional()
  .meta({ description: 'The original text of numeric parameters such as 3.10' });

export const runSummaryShape = {
  runId: z.string(),
  shortId: z.string(),
  name: z.string(),
  command: execCommand,
  watched: z
    .boolean()
    .exactOptional()
    .meta({ description: 'True if `skein exec` submitted the run from a terminal' }),
  streams,
  phase: runPhase,
  state: runState.exactOptional().meta({ description: 'Absent if it equals `phase`' }),
  dueAt: time.exactOptional().meta({ description: 'When a `delayed` job is due' }),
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
  rerunOf: z.string().meta({ description: 'ID of the original run if this is a rerun, or empty' }),
  failureId: z.string().exactOptional().meta({
    description: 'The same for a failed or cancelled run, and for its reruns that ended likewise',
  }),
  repair: z.strictObject({ runId: z.string(), hasSucceeded: z.boolean() }).exactOptional().meta({
    description:
      'The rerun or resume of what failed or was cancelled, if it has succeeded or is unfinished',
  }),
  startedBy: z.string().exactOptional().meta({
    description:
      'Who started the run: the name of a token, `USER@NODE` or `trigger NAME`. Absent if unknown',
  }),
  trigger: z
    .strictObject({ name: z.string(), kind: z.string(), time })
    .exactOptional()
    .meta({ description: 'The trigger that the run belongs to, and the nominal time' }),
  paramSummary: z.string().exactOptional().meta({
    description: 'The parameters on one line of at most 200 characters. Absent if there are none',
  }),
  generatedParams: z
    .boolean()
    .exactOptional()
    .meta({ description: "True if `skein exec` or Python's executor chose the parameters" }),
  failure: z
    .strictObject({ module: z.string(), code: z.string(), message: z.string() })
    .exactOptional()
    .meta({
      description:
        'For a failed run: the display name of its first failed module, and up to 200 characters of the error',
    }),
  approvals: z
    .array(
      z.strictObject({
        module: z.string(),
        message: z.string(),
        since: time,
        expiresAt: time,
        approvers,
      }),
    )
    .exactOptional()
    .meta({ description: 'The first 10 modules that wait for approval. Absent if there are none' }),
  concurrency: z
    .strictObject({
      group: z.string(),
      waitsFor: z.string().meta({ description: 'The run that must finish first, or empty' }),
    })
    .exactOptional()
    .meta({ description: 'Present only for runs with `concurrency`' }),
  git: z
    .strictObject({
      branch: z.string().meta({ description: 'Empty if HEAD was detached' }),
      tag: z.string().meta({ description: 'A tag of the commit, or empty' }),
      commit: z.string(),
      dirty: z.boolean().meta({ description: 'Whether there were uncommitted changes' }),
      message: z.string().exactOptional().meta({
        description: 'The first line of the commit message, if the pipeline reads `git.message`',
      }),
      event: z
        .enum(['push', 'tag', 'pull-request', 'schedule', 'manual'])
        .exactOptional()
        .meta({ description: 'Why a followed repository started the run' }),
      pullRequest: z
        .strictObject({ number: count, head: z.string(), base: z.string(), isFork: z.boolean() })
        .exactOptional()
        .meta({ description: 'The pull request, which proposes the branch `head` for `base`' }),
    })
    .exactOptional()
    .meta({ description: 'The git checkout that the run was submitted from, if any' }),
  rebuildRef: z.string().exactOptional().meta({
    description:
      'Present if the run only asks for approval of a commit or reports its problem. Instead of a rerun, start its trigger with this `ref`',
  }),
  kept: z
    .strictObject({
      reason: z.string(),
      at: time,
      isDeleted: z.boolean().exactOptional().meta({
        description:
          'Set if the run was deleted on another side of a partition. Releasing it deletes it',
      }),
    })
    .exactOptional()
    .meta({ description: 'Present while the run is kept' }),
};

export const filesRef = z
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
      .meta({ description: 'For a `tree`, the blob with the metadata of its files' }),
  })
  .meta({
    description: 'For `file` and `program` the blob is the content; for `tree` it is a file list',
  });

const logRef = z
  .strictObject({
    cid: z.string(),
    size: count,
    cut: count.meta({ description: 'Number of bytes dropped from the log' }),
    cutAt: count,
    summary: z.strictObject({ cid: z.string(), size: count }).exactOptional().meta({
      description: 'The blob with the Markdown that the module wrote to `$SKEIN_SUMMARY`',
    }),
  })
  .nullable()
  .meta({ description: 'The blob with the full log; null if `tail` is the full log' });

const moduleError = z
  .strictObject({
    code: z.string(),
    message: z.string(),
    step: z.string().exactOptional().meta({ description: 'Name of the step that failed' }),
    keptDirectory: z.string().exactOptional().meta({
      description: "Path of the working directory on the module's node, if `keepFailed` kept it",
    }),
  })
  .nullable();

/** The fields for an execution's peak and reserved memory. */
const memoryShape = {
  memoryUsed: count.exactOptional().meta({
    description: 'Peak memory usage in bytes; 0 if unknown',
  }),
  memoryAsked: count.exactOptional().meta({ description: 'Reserved memory in bytes' }),
};

export const valuesJson = z.string().exactOptional().meta({
  description:
    "A Python function's `values` as JSON text, if they have lost number types or key order",
});

export const valuesUnavailable = z.literal(true).exactOptional().meta({
  description: 'Set if `values` is empty because no reachable node has them',
});

export const waitsFor = z
  .enum(waitKinds)
  .exactOptional()
  .meta({ description: 'Set while the wait of a `wait` module is open' });

const moduleView = z.strictObject({
  name: z.string(),
  item: z
    .strictObject({ of: z.string(), index: count, name: z.string().optional() })
    .nullable()
    .meta({
      description:
        'For a `foreach` item: its parent module, its index and its name (empty for files)',
    }),
  items: count
    .nullable()
    .meta({ description: 'Number of `foreach` items, once the list is known' }),
  phase: modulePhase,
  status,
  needs: z.array(z.string()),
  node: z.string(),
  nodeId: z.string(),
  attempt: count,
  losses: count,
  requeues: count.exactOptional().meta({
    description:
      'How many of its last eight executions were requeued without a node loss, for example by a drain',
  }),
  fence: count,
  startedAt: time,
  durationMs: z.number(),
  ...memoryShape,
  memoryExact: z.literal(true).exactOptional().meta({
    description: 'Set if `memoryUsed` is exact. Otherwise it was sampled, and may be far too low',
  }),
  cpuMs: count.exactOptional().meta({
    description: 'CPU time in milliseconds; absent if it was not measured',
  }),
  cpuAsked: z
    .number()
    .exactOptional()
    .meta({ description: 'Reserved slots; present with `cpuMs`' }),
  requiresAdvice: z.array(z.string()).readonly().exactOptional().meta({
    description:
      'Suggested changes to `requires`, which cover all items of a `foreach`. Lists of modules omit it',
  }),
  values,
  exitCode: z.int().nullable(),
  error: moduleError,
  tail: z.string(),
  valuesUnavailable,
  valuesJson,
  delivered: z.array(z.string()).readonly().exactOptional().meta({
    description:
      'The outputs in `files` that were saved or published, and that the nodes no longer keep',
  }),
  tailIndex: z.string().exactOptional().meta({
    description: "Set only if `tail` is the module's whole log. Its format is internal",
  }),
  tailOmitted: z.literal(true).exactOptional().meta({
    description:
      "Set if `tail` is empty because it is unreachable, or too much for one response. Read the module's log instead",
  }),
  log: logRef,
  earlierExecutions: count.meta({
    description: 'Number of superseded executions, including those whose logs were lost',
  }),
  files: z.record(z.string(), filesRef),
  holders: z
    .array(z.strictObject({ node: z.string(), nodeId: z.string(), alive: z.boolean() }))
    .meta({ description: 'Nodes that have the artifacts' }),
  indexUnread: z.literal(true).exactOptional().meta({
    description: "Set if a function made this item's result without reading its index",
  }),
  independentRows: z.literal(true).exactOptional().meta({
    description: 'Set for a `foreach` module over a table whose rows succeed or fail one by one',
  }),
  generation: count,
  note: z.string(),
  priority: count,
  limits: z.array(z.strictObject({ key: z.string(), max: count, perMs: count.exactOptional() })),
  copy: z
    .strictObject({ node: z.string(), nodeId: z.string(), fence: count, startedAt: time })
    .nullable()
    .meta({ description: 'The second execution of a hedged module, running alongside the first' }),
  ...passthroughSchemas,
  ...conditionFieldsShape,
  waitsFor,
});

const policy = z.strictObject({
  priority: count,
  parallelMax: count.meta({
    description: 'Maximum number of modules running at once; 0 means no limit',
  }),
  barrier: z.enum(['none', 'wave']),
});

const packages = z
  .array(
    z.strictObject({
      request: z.string(),
      platform: z.string(),
      id: z.string(),
      versions: z.array(
        z.strictObject({ name: z.string(), version: z.string(), build: z.string() }),
      ),
      warning: z.string().exactOptional().meta({ description: 'Why they may be out of date' }),
    }),
  )
  .exactOptional()
  .meta({
    description: 'The versions that the run has pinned, by list of `packages` and platform',
  });

const tableWarnings = z.array(z.string()).readonly().exactOptional().meta({
  description: 'Warnings about the tables of a triggered run, such as the lines that were skipped',
});

export const runSummarySchema = z.strictObject(runSummaryShape).meta({ id: 'RunSummary' });
export const runViewSchema = z
  .strictObject({
    ...runSummaryShape,
    policy,
    params: values,
    filesHidden: z.literal(true).exactOptional().meta({
      description:
        'Set if `files` are left out, because only the submitter and admins may read them',
    }),
    logsComplete: z.literal(true).exactOptional().meta({
      description: 'Set if the run has many short logs, and all are known to be kept',
    }),
    spelledParams,
    images: z
      .array(z.strictObject({ name: z.string(), arch: z.string(), id: z.string() }))
      .exactOptional()
      .meta({ description: 'The container images that the run has pinned, by CPU architecture' }),
    packages,
    tableWarnings,
    unplaceable: z
      .array(z.strictObject({ name: z.string(), lacks: z.string() }))
      .exactOptional()
      .meta({
        description:
          'The modules and items that `--skip-unplaceable` has skipped, with the requirements that no node met',
      }),
    moduleList: z.array(moduleView),
  })
  .meta({ id: 'Run' });
export const moduleListSchema = z
  .strictObject({ count, modules: z.array(moduleView) })
  .meta({ id: 'ModuleList' });
const column = <T extends z.ZodType>(cell: T): z.ZodArray<T> => z.array(cell);
const position = z.int().min(-1);
export const executionState = z.enum(['running', ...executionEnds]);
export const runTableSchema = z
  .strictObject({
    sequence: count.meta({
      description: 'ID of the last event that the table reflects; resume the event stream after it',
    }),
    run: z.strictObject(runSummaryShape),
    params: values,
    spelledParams,
    packages,
    tableWarnings,
    nodes: z.array(z.string()),
    modules: z
      .strictObject({
        name: column(z.string()),
        phase: column(modulePhase),
        node: column(position),
        attempt: column(count),
        startedAfterMs: column(z.number()),
        durationMs: column(z.number()),
        readyAfterMs: column(z.number()),
        filesMs: column(z.number()),
        beganMs: column(z.number()),
        needs: column(z.array(count)),
        itemOf: column(position),
        demand: column(position).exactOptional(),
      })
      .meta({ description: 'Parallel arrays with one element per module; -1 means none' }),
    demands: z
      .array(
        z.strictObject({
          slots: z.number(),
          effectful: z.boolean(),
          nodes: column(count)
            .nullable()
            .meta({ description: 'Nodes that meet the requirements; null means all' }),
        }),
      )
      .meta({
        description:
          'Requirements of the modules that have special needs, such as several slots or particular nodes',
      }),
    itemNames: z
      .array(z.strictObject({ of: count, names: z.array(z.string()) }))
      .exactOptional()
      .meta({
        description: 'Item names in order, by the index of their parent module',
      }),
    terms: z
      .array(z.strictObject({ module: count, ...conditionFieldsShape }))
      .exactOptional()
      .meta({
        description:
          '`if` and `continueOnError` of the modules that set them. Items that are not listed inherit them from their parent',
      }),
    cleansUp: z.boolean().exactOptional().meta({
      description:
        'Whether the run was cancelled and is running its cleanup modules. A second cancel stops those too',
    }),
    artifacts: z
      .strictObject({ count, size: count })
      .meta({ description: 'The number of files in all artifacts, and their size in bytes' }),
    summaries: z
      .array(z.strictObject({ module: count, cid: z.string(), size: count }))
      .exactOptional()
      .meta({ description: "The blobs with the Markdown of the modules' summaries" }),
    hasResults: z.boolean().meta({ description: 'Whether any item has output values' }),
    waits: z
      .array(
        z.strictObject({
          module: count,
          kind: z.enum(waitKinds),
          event: z.string(),
          message: z.string(),
          endsAfterMs: z.number().meta({
            description:
              'Time from the submission until the wait elapses or times out; -1 if never',
          }),
          approvers,
        }),
      )
      .exactOptional()
      .meta({ description: 'The open waits of `wait` modules. Absent if there are none' }),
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
      .meta({ description: 'Superseded executions, as parallel arrays' }),
    failures: z.array(
      z.strictObject({
        module: count,
        exitCode: z.int().nullable(),
        error: moduleError,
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
            '`lost`: its node was lost. `returned`: it was requeued. `stopped`: it was cancelled, or a hedged execution finished first',
        }),
        code: z.string().meta({ description: 'Error code, or empty' }),
        triggerVersion: z.string().exactOptional().meta({
          description: 'For a job, the `version` of its trigger whose code was run',
        }),
        readyAt: time.meta({ description: 'When the module became ready to run' }),
        claimedAt: time.meta({ description: 'When the execution was assigned to its node' }),
        filesAt: time.meta({ description: 'When the input files were available on the node' }),
        beganAt: time,
        endedAt: time.meta({
          description: 'When the cluster learned that the execution had ended',
        }),
        durationMs: z.number().meta({ description: 'Duration as measured by the node' }),
        ...memoryShape,
      }),
    ),
  })
  .meta({ id: 'ModuleExecutions' });

export const acceptedSchema = z
  .strictObject({
    runId: z.string(),
    requestKey: z.string(),
    duplicate: z.boolean(),
    status,
    task: z
      .string()
      .exactOptional()
      .meta({ description: 'The name of the task, if a trigger has just started one' }),
    repaired: z.string().exactOptional().meta({
      description: 'Why a rerun has started nothing. `runId` is then the earlier repair',
    }),
    warnings: z.array(z.string()).exactOptional().meta({
      description:
        'Warnings about tables, and what the run does differently because the cluster does not support a feature',
    }),
  })
  .meta({ id: 'Accepted' });

export type RunSummaryJson = z.infer<typeof runSummarySchema>;
export type RunJson = z.infer<typeof runViewSchema>;
export type RunTableJson = z.infer<typeof runTableSchema>;
type ModuleListJson = z.infer<typeof moduleListSchema>;
export type ModuleJson = RunJson['moduleList'][number];
export type ModuleExecutionsJson = z.infer<typeof moduleExecutionsSchema>;
export type AcceptedJson = z.infer<typeof acceptedSchema>;

const formatSummary = presenter(runSummarySchema);

export function presentSummary(run: RunSummary): RunSummaryJson {
  return formatSummary(declaredFields(runSummarySchema, run));
}

export function presentRun(run: RunView): RunJson {
  return { ...lazyRunJson(run), moduleList: run.moduleList.map(presentModule) };
}

/** Returns a `RunJson` whose modules are converted lazily, during serialisation. */
export function lazyRunJson(run: LazyRunView & Pick<RunJson, 'filesHidden'>): Omit<
  RunJson,
  'moduleList'
> & {
  readonly moduleList: MappedList<unknown, ModuleJson>;
} {
  return {
    ...presentSummary(run),
    policy: run.policy,
    params: run.params,
    ...(run.spelledParams !== undefined && { spelledParams: run.spelledParams }),
    ...(run.filesHidden && { filesHidden: true }),
    ...(run.logsComplete && { logsComplete: true }),
    ...(run.images && { images: run.images.map((image) => ({ ...image })) }),
    ...(run.packages && {
      packages: run.packages.map((one) => ({ ...one, versions: [...one.versions] })),
    }),
    ...(run.tableWarnings && { tableWarnings: run.tableWarnings }),
    ...(run.unplaceable && { unplaceable: [...run.unplaceable] }),
    moduleList: mappedLazily(run.moduleList, presentModule),
  };
}

export function presentTable({ run, ...table }: RunTable): RunTableJson {
  return { ...table, run: presentSummary(run) } as RunTableJson;
}

/** Returns a `ModuleListJson` whose modules are converted lazily, during serialisation. */
export function lazyModuleListJson({ moduleList }: LazyRunView): Omit<ModuleListJson, 'modules'> & {
  readonly modules: MappedList<unknown, ModuleJson>;
} {
  return { count: moduleList.length, modules: mappedLazily(moduleList, presentModule) };
}

/** Written by hand for speed, because a run can have 100,000 modules. */
export function presentModule(module: ModuleView): ModuleJson {
  return {
    ...module,
    needs: [...module.needs],
    holders: [...module.holders],
    limits: [...module.limits],
    copy: module.copy && { ...module.copy, startedAt: timeText(module.copy.startedAt) },
    startedAt: timeText(module.startedAt),
  };
}
