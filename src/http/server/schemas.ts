/**
 * Request schemas. They are bounded and reject unknown keys, so that valid requests are always
 * acceptable to the wire codec and the reducer. A test checks that they match the core's types.
 */
import * as z from 'zod';
import {
  CHECKPOINT_EVERY_MS_MAX,
  CHECKPOINT_EVERY_MS_MIN,
  CID_LENGTH_MAX,
  FILES_PER_MODULE_MAX,
  NAME_LENGTH_MAX,
  PARALLEL_MAX,
  PATTERN_LENGTH_MAX,
  RETRY_ATTEMPTS_MAX,
} from '../../core/cell/spec/limits.ts';
import { PRIORITY_MAX, PRIORITY_MIN } from '../../core/cell/spec/policy.ts';
import { bundleBlobs, filesOfParam } from '../../core/cell/spec/files/files.ts';
import { topologicalOrder } from '../../core/cell/spec/needs.ts';
import type { Json, ModuleSpec, RunSpec } from '../../core/cell/spec/types.ts';
import type { Cid } from '../../core/lib/ids.ts';
import { folderFault } from '../../pipeline/fields/module/checkpoint.ts';
import { outputPattern, variablePattern } from '../../pipeline/fields/module/files.ts';
import * as pipeline from '../../pipeline/limits.ts';
import { readCid } from '../../protocol/blobs/cid.ts';
import { JSON_DEPTH_MAX, PATH_LENGTH_MAX } from '../../protocol/limits.ts';
import { fieldSchemas } from '../../records/json-schema.ts';
import { moduleTemplate } from '../../records/module.ts';
import { runRest, type RunRest } from '../../records/run.ts';
import { PACK_FILES_MAX } from '../../io/blobs/pack.ts';
import { localFilesSchema } from '../../io/submissions/local-files.ts';
import {
  FETCH_WAIT_MS,
  IDEMPOTENCY_KEY_LENGTH_MAX,
  LOG_TAIL_LINES_MAX,
  LOG_TEXT_LENGTH_MAX,
  PAGE_LIMIT_DEFAULT,
  PAGE_LIMIT_MAX,
  RERUN_MODULES_MAX,
} from '../limits.ts';
import { runPhase, runState, status } from '../views/runs.ts';
import { bundleHashOf, codeNamesOf } from '../../records/actions.ts';
import { stepsAction } from '../../records/steps.ts';
import { workerAction } from '../../records/http-workers.ts';
import { gitFilterShape } from '../../features/history/http/views.ts';

// oxlint-disable-next-line no-control-regex -- a control character in a name would garble terminals and logs
const printable = /^[^\u0000-\u001f\u007f]*$/;
const wellFormed = (value: string): boolean => value.isWellFormed();
const name = z
  .string()
  .min(1)
  .max(pipeline.NAME_LENGTH_MAX)
  .regex(printable, 'must not contain control characters')
  .refine(wellFormed, 'must be well-formed Unicode');
const key = z
  .string()
  .min(1)
  .max(NAME_LENGTH_MAX)
  .refine(wellFormed, 'must be well-formed Unicode');
const text = (bytesMax: number): z.ZodString =>
  z
    .string()
    .refine(wellFormed, 'must be well-formed Unicode')
    .refine((value) => Buffer.byteLength(value) <= bytesMax, `must be at most ${bytesMax} bytes`);

const json = z
  .custom<Json>(
    (value) => isJson(value, JSON_DEPTH_MAX),
    `must be a JSON value nested at most ${JSON_DEPTH_MAX} levels deep`,
  )
  .meta({ description: 'Any JSON value' });
const env = record(text(pipeline.VALUE_BYTES_MAX), pipeline.ENV_MAX);

const bundledFunction = {
  bundle: z
    .string()
    .regex(
      /^([0-9a-f]{64}|b[a-z2-7]{10,99})$/,
      'must be the SHA-256 of a bundle in hex, or the CID of its blob',
    ),
  export: key,
  sourceName: text(1024),
};

const action = z.discriminatedUnion('type', [
  z.strictObject({
    type: z.literal('run'),
    command: text(pipeline.COMMAND_BYTES_MAX).refine(
      (command) => command.trim() !== '',
      'must not be empty',
    ),
  }),
  z.strictObject({ type: z.literal('bundle'), ...bundledFunction }),
  z.strictObject({ type: z.literal('registered'), function: key }),
  z.strictObject({ type: z.literal('steps'), ...fieldSchemas(stepsAction, json) }),
  z.strictObject({ type: z.literal('python'), ...bundledFunction }),
  z.strictObject({ type: z.literal('worker'), ...fieldSchemas(workerAction, json) }),
]);

const priority = z.int().min(PRIORITY_MIN).max(PRIORITY_MAX);

/**
 * The name of an input variable, which also names a directory in the module's working directory.
 */
const variable = key.regex(
  variablePattern,
  'must consist of letters, digits and _, and not start with a digit',
);

const checkpoint = z.strictObject({
  folder: z
    .string()
    .min(1)
    .refine(
      (folder) => folderFault(folder) === '',
      'must be a directory inside the working directory',
    ),
  everyMs: z.int().min(CHECKPOINT_EVERY_MS_MIN).max(CHECKPOINT_EVERY_MS_MAX),
});

const moduleFiles = z.strictObject({
  inputs: z
    .array(
      z.union([
        z.strictObject({ variable, module: z.int().min(0), output: key }),
        z.strictObject({ variable, param: key }),
      ]),
    )
    .max(FILES_PER_MODULE_MAX),
  outputs: z
    .array(
      z.strictObject({
        name: key.regex(
          outputPattern,
          'must consist of letters, digits, _ and -, and not start with a digit',
        ),
        pattern: z
          .string()
          .min(1)
          .max(PATTERN_LENGTH_MAX)
          .refine(wellFormed, 'must be well-formed Unicode'),
        optional: z.boolean().optional(),
        listsPaths: z.boolean().optional(),
        table: z.string().optional(),
      }),
    )
    .max(FILES_PER_MODULE_MAX),
});

/**
 * The schema of a module in a submission. It extends the schema generated from `moduleTemplate`
 * with stricter rules that apply only to client requests.
 */
const moduleSpec = z.strictObject({
  ...fieldSchemas(moduleTemplate, json),
  name,
  needs: z.array(z.int().min(0)).max(pipeline.PIPELINE_MODULES_MAX),
  action,
  env,
  timeoutMs: z.int().min(0).max(pipeline.TIMEOUT_MS_MAX),
  files: moduleFiles.exactOptional(),
  checkpoint: checkpoint.exactOptional(),
}) as unknown as z.ZodType<ModuleSpec>;

const bundleBlob = z
  .strictObject({
    kind: z.literal('file'),
    cid: z.custom<Cid>(
      (value) => typeof value === 'string' && readCid(value) !== undefined,
      'must be the CID of a blob',
    ),
    name: key,
    size: z.int().min(0).max(pipeline.BUNDLE_BYTES_MAX),
    count: z.literal(1),
  })
  .refine(
    (blob) => filesOfParam({ blob }, 'blob') !== undefined,
    'must refer to a single file with a valid file name',
  )
  .meta({
    description:
      'A bundle that was uploaded with POST /api/v1/blobs. Its key must be the CID of the blob',
  });

const rest = fieldSchemas(runRest, json) as {
  readonly [K in keyof RunRest]-?: z.ZodExactOptional<z.ZodType<Required<RunRest>[K]>>;
};

export const runSpecSchema = z
  .strictObject({
    name,
    // The pipeline's source directories are passed as extra parameters.
    params: record(json, pipeline.PARAMS_MAX + pipeline.SOURCE_DIRECTORIES_MAX),
    env,
    modules: z.array(moduleSpec).min(1).max(pipeline.PIPELINE_MODULES_MAX),
    bundles: record(
      z.union([text(pipeline.BUNDLE_IN_LOG_BYTES_MAX), bundleBlob]),
      pipeline.BUNDLES_MAX,
    ),
    ...rest,
  })
  .superRefine((spec, context) => {
    for (const problem of graphProblems(spec))
      context.addIssue({ code: 'custom', path: [...problem.path], message: problem.message });
  })
  .meta({
    id: 'RunSpec',
    description: 'A compiled run, which `skein run` creates from a pipeline file',
  });

/** The CID used in documentation examples. */
export const CID_EXAMPLE = 'bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy';
const textExample = { pipeline: 'modules: { hello: { run: echo hello } }' };

const keepFailedSchema = z
  .boolean()
  .exactOptional()
  .meta({ description: 'Keep the working directories of failed modules on their nodes' });

const noCacheSchema = z
  .boolean()
  .exactOptional()
  .meta({ description: 'Execute cached modules too, and replace their cached results' });

/** A submission that consists only of the text of a pipeline file. */
const pipelineBodySchema = z
  .strictObject({
    pipeline: z.string().min(1).max(pipeline.PIPELINE_FILE_BYTES_MAX).meta({
      description:
        'Text of a pipeline file, in YAML or JSON. It can refer to local files (`uses: ./file`) only if the request supplies them',
    }),
    file: z
      .string()
      .min(1)
      .max(1024)
      .optional()
      .meta({ description: 'File name to show in error messages' }),
    params: record(json, pipeline.PARAMS_MAX).optional(),
    from: z.string().min(1).max(100).optional().meta({
      description: 'An earlier run, or `triggers/NAME`, whose source files this pipeline reuses',
    }),
    priority: priority
      .optional()
      .meta({ description: 'Overrides the priority in the pipeline file' }),
    maxParallel: z
      .int()
      .min(0)
      .max(PARALLEL_MAX)
      .optional()
      .meta({ description: 'Overrides the limit in the pipeline file; 0 means no limit' }),
    keepFailed: keepFailedSchema,
    noCache: noCacheSchema,
    rerun: z.array(name).max(RERUN_MODULES_MAX).exactOptional().meta({
      description: 'Execute these modules, and replace their cached results',
    }),
  })
  .meta({ examples: [textExample] });

export const checkBodySchema = pipelineBodySchema
  .extend({ local: localFilesSchema.optional() })
  .meta({ examples: [textExample] });

export const compileTriggerBodySchema = checkBodySchema
  .omit({ priority: true, maxParallel: true, keepFailed: true, noCache: true, rerun: true })
  .meta({ examples: [textExample] });

export const submitBodySchema = z
  .union([
    z.strictObject({
      spec: runSpecSchema,
      justListed: z.boolean().optional().meta({
        description:
          'Whether `spec` was compiled for this request. Otherwise its files on shares are listed again, and it is refused if they have changed',
      }),
    }),
    pipelineBodySchema.extend({ local: localFilesSchema.optional() }),
  ])
  .meta({ examples: [textExample] });

export const reasonBodySchema = z
  .strictObject({
    reason: z.string().max(1024).regex(printable, 'must not contain control characters').optional(),
  })
  .nullish()
  .meta({ examples: [{ reason: 'the disk is being replaced' }] });

export const vouchBodySchema = z
  .strictObject({
    by: z
      .string()
      .max(240)
      .regex(printable, 'must not contain control characters')
      .optional()
      .meta({ description: 'Name of the person who confirmed that the node is off' }),
  })
  .nullish()
  .meta({ examples: [{ by: 'anna' }] });

export const rerunBodySchema = z
  .strictObject({
    failedOnly: z.boolean().exactOptional().meta({
      description:
        'Reuse the results of the modules that succeeded, and keep the idempotency keys. If a repair is unfinished or has succeeded, that is returned with `duplicate`',
    }),
    modules: z.array(key).max(RERUN_MODULES_MAX).exactOptional().meta({
      description:
        'Rerun these modules and their dependents, as well as the modules that did not succeed. The named ones replace their cached results',
    }),
    params: record(json, pipeline.PARAMS_MAX).exactOptional().meta({
      description:
        'Rerun everything with these parameter values. Cannot be combined with `failedOnly` or `modules`',
    }),
    keepFailed: keepFailedSchema,
    noCache: noCacheSchema,
    skipRepaired: z.boolean().exactOptional().meta({
      description:
        'Answer `RUN_REPAIRED` if the run or one of its reruns has succeeded, or if a rerun is unfinished. Cannot be combined with `params`',
    }),
  })
  .nullish()
  .meta({ examples: [{ failedOnly: true }] });

export const fetchBodySchema = z
  .strictObject({ waitMs: z.number().min(0).max(FETCH_WAIT_MS).exactOptional() })
  .nullish()
  .meta({ examples: [{ waitMs: 5000 }] });

export const gcBodySchema = z
  .strictObject({
    dryRun: z.boolean().exactOptional().meta({ description: 'Only list what would be deleted' }),
  })
  .nullish()
  .meta({ examples: [{ dryRun: true }] });

export const filesQuerySchema = z.strictObject({
  details: z.string().exactOptional().meta({
    description: "CID of the blob with the files' metadata, from `details` in a module's `files`",
  }),
});
export const contentQuerySchema = z.strictObject({
  name: z
    .string()
    .max(NAME_LENGTH_MAX)
    // oxlint-disable-next-line no-control-regex -- a control character in a name would garble terminals and logs
    .regex(/^[^\u0000-\u001f\u007f]*$/, 'must not contain control characters')
    .optional()
    .meta({ description: 'File name for the download' }),
  as: z
    .literal('zip')
    .optional()
    .meta({ description: 'Download the files of a file list as one archive' }),
  details: z.string().optional().meta({
    description:
      "With `as`: CID of the blob with the files' metadata, from `details` in a module's `files`",
  }),
});
export const runFilesQuerySchema = z.strictObject({
  module: z.string().optional().meta({ description: 'Include only the artifacts of this module' }),
  layout: z.enum(['modules', 'final']).optional().meta({
    description:
      'With `final`, include only the final artifacts, in the layout of `skein run --out`',
  }),
  suffix: z
    .string()
    .regex(/^[\w-]{1,32}$/, 'must be 1 to 32 letters, digits, - and _')
    .optional()
    .meta({ description: 'Name the archive `NAME-ID-SUFFIX.zip` instead of `NAME-ID.zip`' }),
});
export const uploadKeySchema = z
  .string()
  .regex(/^[A-Za-z0-9_-]{8,64}$/, 'must be 8 to 64 letters, digits, - and _');

export const uploadQuerySchema = z
  .strictObject({
    upload: uploadKeySchema.optional().meta({
      description:
        'A name of your choice that makes the upload resumable. After an interruption, GET /api/v1/uploads/NAME returns the offset to resume from',
    }),
    offset: z.coerce
      .number()
      .int()
      .min(0)
      .max(Number.MAX_SAFE_INTEGER)
      .default(0)
      .meta({ description: 'Position in the file at which the body starts' }),
  })
  .refine(({ upload, offset }) => upload !== undefined || offset === 0, {
    path: ['offset'],
    message: 'requires the upload parameter',
  });

export const readBodySchema = z
  .strictObject({
    cids: z
      .array(z.string().max(CID_LENGTH_MAX))
      .min(1)
      .max(PACK_FILES_MAX)
      .meta({ description: `At most ${PACK_FILES_MAX}` }),
  })
  .meta({ examples: [{ cids: [CID_EXAMPLE] }] });

export const listBodySchema = z
  .strictObject({
    files: z
      .array(
        z.strictObject({
          path: z
            .string()
            .min(1)
            .max(PATH_LENGTH_MAX)
            .meta({ description: 'Relative path with / as the separator' }),
          cid: z.string().max(CID_LENGTH_MAX),
          executable: z.boolean().default(false),
        }),
      )
      .min(1),
  })
  .meta({ examples: [{ files: [{ path: 'a/one.jpg', cid: CID_EXAMPLE }] }] });

export const blobsQuerySchema = z.strictObject({
  standing: z
    .enum(['true', 'false'])
    .default('false')
    .meta({ description: 'Also report why each blob is retained' }),
});

const consistencySchema = z
  .enum(['local', 'strong'])
  .optional()
  .meta({ description: '`strong` reads from the leader; `local` may be stale' });

export const runsQuerySchema = z.strictObject({
  limit: z.coerce
    .number()
    .int()
    .min(1)
    .max(PAGE_LIMIT_MAX)
    .default(PAGE_LIMIT_DEFAULT)
    .meta({ description: `Runs per page, at most ${PAGE_LIMIT_MAX}` }),
  cursor: z
    .string()
    .min(1)
    .max(NAME_LENGTH_MAX)
    .optional()
    .meta({ description: '`nextCursor` of the previous page' }),
  phase: runPhase.optional(),
  state: runState.optional(),
  name: z
    .string()
    .min(1)
    .max(NAME_LENGTH_MAX)
    .optional()
    .meta({ description: 'Pipeline name; `*` matches any characters' }),
  find: z.string().min(1).max(NAME_LENGTH_MAX).optional().meta({
    description:
      'Part of the name, `command`, error or input (case-insensitive), a prefix of the run ID, the key or `unique` value of a job, or `key=value` for a whole parameter or input field',
  }),
  findGit: z.enum(['true', 'false']).optional().meta({
    description: 'Let `find` also match part of the branch or tag, or a prefix of the commit ID',
  }),
  trigger: z.enum(['schedule', 'webhook', 'files', 'manual']).optional().meta({
    description: 'The kind of trigger that started the run; `manual` includes runs without one',
  }),
  since: z.iso
    .datetime({ offset: true })
    .optional()
    .meta({ description: 'Only runs submitted at or after this time' }),
  ...gitFilterShape,
  group: z.literal('name').optional().meta({
    description: 'Return `groups`, one per pipeline with its newest runs, instead of `runs`',
  }),
  select: z.literal('all').optional().meta({
    description: 'Let `selection` name the runs of all pages. Requires `state`, and no Git filter',
  }),
  status: status.optional(),
  consistency: consistencySchema,
});
export const runQuerySchema = z.strictObject({
  consistency: consistencySchema,
});
export const valuesQuerySchema = runQuerySchema.extend({
  partial: z.enum(['true', 'false']).optional().meta({
    description: 'Mark output values that no reachable node has, instead of failing',
  }),
});
export const logPositionSchema = z
  .string()
  .regex(/^(?:0|\d{1,15}\.\d{1,15})$/, 'must be the ID of an event of this stream');
const followSchema = z
  .enum(['true', 'false'])
  .optional()
  .meta({ description: 'Keep streaming until the module or run has finished' });
const tailSchema = z.coerce
  .number()
  .int()
  .min(0)
  .max(LOG_TAIL_LINES_MAX)
  .optional()
  .meta({ description: 'Start with only the last N lines, at most 1 MiB' });
const attemptSchema = z.coerce
  .number()
  .int()
  .min(1)
  .max(RETRY_ATTEMPTS_MAX)
  .optional()
  .meta({ description: 'Include only this attempt' });
const logDetails = {
  timestamps: z.enum(['true', 'false']).optional().meta({
    description: 'Prefix each line with the time it was printed, or add `times` to `output` events',
  }),
  steps: z.enum(['true', 'false']).optional().meta({
    description: 'Send a `step` event where a step begins or ends. Ignored for plain text',
  }),
  wholeTail: z.enum(['true', 'false']).optional().meta({
    description: 'Lift the limit of 1 MiB from `tail`',
  }),
};
export const logQuerySchema = z
  .strictObject({
    ...logDetails,
    attempt: attemptSchema,
    follow: followSchema,
    tail: tailSchema,
    service: z
      .string()
      .min(1)
      .optional()
      .meta({ description: 'Return the log of this service of the module instead' }),
    after: logPositionSchema
      .optional()
      .meta({ description: 'Start at this log position; the same as `Last-Event-ID`' }),
    before: logPositionSchema
      .optional()
      .meta({ description: 'Stop at this log position. Cannot be combined with `follow`' }),
  })
  .refine(
    ({ follow, before }) => follow !== 'true' || before === undefined,
    'before cannot be combined with follow',
  );
export const runLogQuerySchema = z.strictObject({
  ...logDetails,
  follow: followSchema,
  tail: tailSchema.meta({
    description: 'Start with only the last N lines of each module, at most 1 MiB',
  }),
});
export const logHitsQuerySchema = z.strictObject({
  text: z
    .string()
    .min(1)
    .max(LOG_TEXT_LENGTH_MAX)
    // oxlint-disable-next-line no-control-regex -- these are what it is about
    .regex(/^[^\u0000-\u0008\n-\u001f]*$/, 'must be a single line without control characters')
    .meta({ description: 'Required. The text to search for (case-insensitive)' }),
  attempt: attemptSchema,
  before: logPositionSchema
    .optional()
    .meta({ description: 'Search only before this log position' }),
  service: z
    .string()
    .min(1)
    .optional()
    .meta({ description: 'Search the log of this service instead' }),
});
export const logOutlineQuerySchema = z.strictObject({
  after: logPositionSchema.optional().meta({ description: 'Start at this log position' }),
});
export const sequenceSchema = z.coerce.number().int().min(0).max(Number.MAX_SAFE_INTEGER);
/** The `Prefer` header of RFC 7240. Unknown preferences are ignored. */
export const preferencesSchema = z.string();
const eventsQuerySchema = z.strictObject({
  after: sequenceSchema
    .optional()
    .meta({ description: 'Resume after this event ID; the same as `Last-Event-ID`' }),
});
export const allEventsQuerySchema = eventsQuerySchema.extend({
  cluster: z.enum(['true', 'false']).optional().meta({ description: 'Include cluster events' }),
  valuesOf: z.string().optional().meta({
    description: 'Add `values` to the `succeeded` events of the modules of runs with this name',
  }),
});
export const runEventsQuerySchema = eventsQuerySchema.extend({
  final: z.enum(['run', 'summary']).optional().meta({
    description: 'Whether the `final` event holds the whole run (default) or omits the modules',
  }),
  results: z.enum(['true', 'false']).optional().meta({
    description: 'Whether the event of a module that has succeeded or failed includes `result`',
  }),
});
export const readyQuerySchema = z.looseObject({
  verbose: z.string().optional().meta({ description: 'List the individual checks' }),
  members: z.coerce.number().int().min(1).optional().meta({
    description:
      'Also require this many voters, standbys and offline nodes in total. With a majority of the nodes that you start, it keeps clients away from a new node that has not found the others yet',
  }),
});
/**
 * An idempotency key. The IETF draft for this header requires surrounding quotes. Here they are
 * optional and are not part of the key.
 */
export const requestKeySchema = z
  .string()
  .regex(
    new RegExp(`^("?)[A-Za-z0-9._:-]{1,${IDEMPOTENCY_KEY_LENGTH_MAX}}\\1$`),
    `must be 1 to ${IDEMPOTENCY_KEY_LENGTH_MAX} letters, digits and . _ : -`,
  );

function record<T extends z.ZodType>(value: T, countMax: number): z.ZodRecord<z.ZodString, T> {
  return z
    .record(key, value)
    .refine(
      (object) => Object.keys(object).length <= countMax,
      `must have at most ${countMax} entries`,
    );
}

/** Checks a JSON value iteratively, so that a body of `[[[[…` cannot overflow the stack. */
function isJson(value: unknown, depthMax: number): boolean {
  let level: unknown[] = [value];
  for (let depth = 0; level.length > 0; depth++) {
    if (depth > depthMax) return false;
    const next: unknown[] = [];
    for (const item of level) {
      if (
        item === undefined ||
        (typeof item === 'number' && !Number.isFinite(item)) ||
        (typeof item === 'string' && !item.isWellFormed())
      )
        return false;
      if (typeof item === 'object' && item !== null)
        for (const child of Object.values(item)) next.push(child);
    }
    level = next;
  }
  return true;
}

interface GraphProblem {
  readonly path: readonly (string | number)[];
  readonly message: string;
}

/** Finds out-of-range dependencies, duplicate names, missing bundles and cycles. */
function* graphProblems(spec: Pick<RunSpec, 'modules' | 'bundles'>): Generator<GraphProblem> {
  const names = new Map<string, number>();
  let edges = 0;
  let sound = true;
  for (const [name, { cid }] of bundleBlobs(spec.bundles))
    if (name !== cid)
      yield { path: ['bundles', name], message: `the key must be the CID of its blob, ${cid}` };
  for (const [position, module] of spec.modules.entries()) {
    const earlier = names.get(module.name);
    if (earlier !== undefined)
      yield {
        path: ['modules', position, 'name'],
        message: `duplicate name, also used by module ${earlier}`,
      };
    names.set(module.name, position);
    const bundle = bundleHashOf(module.action);
    if (bundle !== undefined && !Object.hasOwn(spec.bundles, bundle))
      yield {
        path: ['modules', position, 'action', 'bundle'],
        message: 'refers to a bundle that is not in `bundles`',
      };
    if (
      module.npmPackages &&
      !codeNamesOf(module).every((name) => Object.hasOwn(spec.bundles, name))
    )
      yield {
        path: ['modules', position, 'npmPackages'],
        message: 'refers to a bundle that is not in `bundles`',
      };
    edges += module.needs.length;
    for (const [i, need] of module.needs.entries()) {
      if (need < spec.modules.length && need !== position) continue;
      sound = false;
      yield {
        path: ['modules', position, 'needs', i],
        message:
          need === position
            ? 'a module cannot depend on itself'
            : `there is no module at position ${need}`,
      };
    }
    if (new Set(module.needs).size < module.needs.length)
      yield { path: ['modules', position, 'needs'], message: 'lists the same dependency twice' };
  }
  if (edges > pipeline.PIPELINE_NEEDS_MAX)
    yield {
      path: ['modules'],
      message: `must have at most ${pipeline.PIPELINE_NEEDS_MAX} dependencies in total`,
    };
  else if (sound) {
    const ordered = new Set(topologicalOrder(spec.modules));
    const stuck = spec.modules.findIndex((_module, position) => !ordered.has(position));
    if (stuck !== -1)
      yield {
        path: ['modules', stuck, 'needs'],
        message: `module ${JSON.stringify(spec.modules[stuck]?.name)} is part of a cycle or depends on one`,
      };
  }
}
