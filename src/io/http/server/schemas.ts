/**
 * What requests may hold. Strict (unknown keys are errors) and bounded, so that nothing that passes here can be refused
 * by the wire codec or upset the reducer. The types of the core are the measure: a test compares both.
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
} from '../../../core/cell/spec/limits.ts';
import { PRIORITY_MAX, PRIORITY_MIN } from '../../../core/cell/spec/policy.ts';
import { bundleBlobs, filesOfParam } from '../../../core/cell/spec/files.ts';
import { topologicalOrder } from '../../../core/cell/spec/needs.ts';
import type { Json, ModuleSpec, RunSpec } from '../../../core/cell/spec/types.ts';
import type { Cid } from '../../../core/lib/ids.ts';
import { folderFault } from '../../../pipeline/fields/module/checkpoint.ts';
import { outputPattern, variablePattern } from '../../../pipeline/fields/module/files.ts';
import * as pipeline from '../../../pipeline/limits.ts';
import { readCid } from '../../../protocol/cid.ts';
import { JSON_DEPTH_MAX, PATH_LENGTH_MAX } from '../../../protocol/limits.ts';
import { fieldSchemas } from '../../../records/json-schema.ts';
import { moduleTemplate } from '../../../records/module.ts';
import { runRest, type RunRest } from '../../../records/run.ts';
import { PACK_FILES_MAX } from '../../blobs/pack.ts';
import {
  FETCH_WAIT_MS,
  LOG_TAIL_LINES_MAX,
  LOG_TEXT_LENGTH_MAX,
  PAGE_LIMIT_DEFAULT,
  PAGE_LIMIT_MAX,
  RERUN_MODULES_MAX,
} from '../limits.ts';
import { bundleHashOf } from '../../../records/actions.ts';

// oxlint-disable-next-line no-control-regex -- a control character in a name would garble terminals and logs
const printable = /^[^\u0000-\u001f\u007f]*$/;
const wellFormed = (value: string): boolean => value.isWellFormed();
const name = z
  .string()
  .min(1)
  .max(pipeline.NAME_LENGTH_MAX)
  .regex(printable, 'no control characters')
  .refine(wellFormed, 'whole characters');
const key = z.string().min(1).max(NAME_LENGTH_MAX).refine(wellFormed, 'whole characters');
const text = (bytesMax: number): z.ZodString =>
  z
    .string()
    .refine(wellFormed, 'whole characters')
    .refine((value) => Buffer.byteLength(value) <= bytesMax, `at most ${bytesMax} bytes`);

const json = z
  .custom<Json>(
    (value) => isJson(value, JSON_DEPTH_MAX),
    `a JSON value nested at most ${JSON_DEPTH_MAX} deep`,
  )
  .meta({ description: 'Any JSON value' });
const env = record(text(pipeline.VALUE_BYTES_MAX), pipeline.ENV_MAX);

const action = z.discriminatedUnion('type', [
  z.strictObject({
    type: z.literal('run'),
    command: text(pipeline.COMMAND_BYTES_MAX).refine(
      (command) => command.trim() !== '',
      'must not be empty',
    ),
  }),
  z.strictObject({
    type: z.literal('bundle'),
    bundle: z
      .string()
      .regex(
        /^([0-9a-f]{64}|b[a-z2-7]{10,99})$/,
        'the sha256 of a bundle in hex, or the name of its blob',
      ),
    export: key,
    sourceName: text(1024),
  }),
  z.strictObject({ type: z.literal('registered'), function: key }),
]);

const priority = z.int().min(PRIORITY_MIN).max(PRIORITY_MAX);

/** Also a folder in the work folder of the module. */
const variable = key.regex(variablePattern, 'letters, digits and _, not a digit first');

const checkpoint = z.strictObject({
  folder: z
    .string()
    .min(1)
    .refine((folder) => folderFault(folder) === '', 'a folder below the work folder'),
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
        name: key.regex(outputPattern, 'letters, digits, _ and -, not a digit first'),
        pattern: z.string().min(1).max(PATTERN_LENGTH_MAX).refine(wellFormed, 'whole characters'),
        optional: z.boolean().optional(),
      }),
    )
    .max(FILES_PER_MODULE_MAX),
});

/** The record, with what only a person's request has to keep to. */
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
      'the name of a blob',
    ),
    name: key,
    size: z.int().min(0).max(pipeline.BUNDLE_BYTES_MAX),
    count: z.literal(1),
  })
  .refine((blob) => filesOfParam({ blob }, 'blob') !== undefined, 'a file with the name of one')
  .meta({
    description:
      'A bundle that was put as a blob before (POST /api/v1/blobs); it goes by the name of the blob',
  });

const rest = fieldSchemas(runRest, json) as {
  readonly [K in keyof RunRest]-?: z.ZodExactOptional<z.ZodType<Required<RunRest>[K]>>;
};

export const runSpecSchema = z
  .strictObject({
    name,
    // The files beside the pipeline are among them.
    params: record(json, pipeline.PARAMS_MAX + pipeline.SOURCE_FOLDERS_MAX),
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
    description: 'A compiled run: `skein run` makes it from a pipeline file.',
  });

/** What documentation shows as the name of a blob. */
export const CID_EXAMPLE = 'bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy';
const textExample = { pipeline: 'modules: { hello: { run: echo hello } }' };

/** A pipeline file whose text is all that there is. */
export const pipelineBodySchema = z
  .strictObject({
    pipeline: z.string().min(1).max(pipeline.PIPELINE_FILE_BYTES_MAX).meta({
      description:
        'A pipeline file, YAML or JSON; without `uses: ./file`, since the file is not here',
    }),
    file: z
      .string()
      .min(1)
      .max(1024)
      .optional()
      .meta({ description: 'Name of the file, for messages' }),
    params: record(json, pipeline.PARAMS_MAX).optional(),
    from: z.string().min(1).max(100).optional().meta({
      description: 'An earlier run: what lay beside its pipeline lies beside this one',
    }),
    priority: priority.optional().meta({ description: 'In place of what the file says' }),
    maxParallel: z
      .int()
      .min(0)
      .max(PARALLEL_MAX)
      .optional()
      .meta({ description: 'In place of what the file says; 0 = as many as there is room for' }),
  })
  .meta({ examples: [textExample] });

export const submitBodySchema = z
  .union([z.strictObject({ spec: runSpecSchema }), pipelineBodySchema])
  .meta({ examples: [textExample] });

export const reasonBodySchema = z
  .strictObject({
    reason: z.string().max(1024).regex(printable, 'no control characters').optional(),
  })
  .nullish()
  .meta({ examples: [{ reason: 'the disk is being replaced' }] });

export const vouchBodySchema = z
  .strictObject({
    by: z.string().max(240).regex(printable, 'no control characters').optional(),
  })
  .nullish()
  .meta({ examples: [{ by: 'anna' }] });

export const rerunBodySchema = z
  .strictObject({
    failedOnly: z
      .boolean()
      .exactOptional()
      .meta({ description: 'What succeeded is taken over and not executed' }),
    modules: z.array(key).max(RERUN_MODULES_MAX).exactOptional().meta({
      description:
        'The same, but these modules and all that need them are executed whether they succeeded or not',
    }),
    params: record(json, pipeline.PARAMS_MAX).exactOptional().meta({
      description:
        'In place of those of the run; not together with the others, since nothing of the run would stand',
    }),
  })
  .nullish()
  .meta({ examples: [{ failedOnly: true }] });

export const fetchBodySchema = z
  .strictObject({ waitMs: z.number().min(0).max(FETCH_WAIT_MS).exactOptional() })
  .nullish()
  .meta({ examples: [{ waitMs: 5000 }] });

export const gcBodySchema = z
  .strictObject({ dryRun: z.boolean().exactOptional() })
  .nullish()
  .meta({ examples: [{ dryRun: true }] });

export const filesQuerySchema = z.strictObject({
  details: z.string().exactOptional().meta({
    description: 'The blob with what else is known of them, as `files` of a module names it',
  }),
});
export const contentQuerySchema = z.strictObject({
  name: z
    .string()
    .max(NAME_LENGTH_MAX)
    // oxlint-disable-next-line no-control-regex -- a control character in a name would garble terminals and logs
    .regex(/^[^\u0000-\u001f\u007f]*$/, 'without control characters')
    .optional()
    .meta({ description: 'Under which a browser saves it' }),
  as: z.literal('zip').optional().meta({ description: 'The files that the blob lists, as one' }),
  details: z.string().optional().meta({
    description:
      'With `as`: the blob with what else is known of them, as `files` of a module names it',
  }),
});
export const runFilesQuerySchema = z.strictObject({
  module: z.string().optional().meta({ description: 'Only those of one module' }),
});
export const uploadKeySchema = z
  .string()
  .regex(/^[A-Za-z0-9_-]{8,64}$/, '8 to 64 letters, digits, - and _');

export const uploadQuerySchema = z
  .strictObject({
    upload: uploadKeySchema.optional().meta({
      description:
        'A name of your own for this upload: when the connection breaks, GET /api/v1/uploads/NAME says how much has come',
    }),
    offset: z.coerce
      .number()
      .int()
      .min(0)
      .max(Number.MAX_SAFE_INTEGER)
      .default(0)
      .meta({ description: 'Where in the file the body begins: what has come before' }),
  })
  .refine(({ upload, offset }) => upload !== undefined || offset === 0, {
    path: ['offset'],
    message: 'only with upload',
  });

export const readBodySchema = z
  .strictObject({
    cids: z.array(z.string().max(CID_LENGTH_MAX)).min(1).max(PACK_FILES_MAX),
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
            .meta({ description: 'Relative, with / between its parts' }),
          cid: z.string().max(CID_LENGTH_MAX),
          executable: z.boolean().default(false),
        }),
      )
      .min(1),
  })
  .meta({ examples: [{ files: [{ path: 'a/one.jpg', cid: CID_EXAMPLE }] }] });

export const blobsQuerySchema = z.strictObject({
  standing: z.enum(['true', 'false']).default('false'),
});

export const runsQuerySchema = z.strictObject({
  limit: z.coerce.number().int().min(1).max(PAGE_LIMIT_MAX).default(PAGE_LIMIT_DEFAULT),
  cursor: z.string().min(1).max(NAME_LENGTH_MAX).optional(),
  phase: z.enum(['queued', 'running', 'paused', 'succeeded', 'failed', 'cancelled']).optional(),
  name: z
    .string()
    .min(1)
    .max(NAME_LENGTH_MAX)
    .optional()
    .meta({ description: 'Of the pipeline; * stands for any characters' }),
  find: z
    .string()
    .min(1)
    .max(NAME_LENGTH_MAX)
    .optional()
    .meta({ description: 'A part of the name, in upper or lower case, or the beginning of an id' }),
  since: z.iso
    .datetime({ offset: true })
    .optional()
    .meta({ description: 'Only those submitted at this time or later' }),
  group: z.literal('name').optional().meta({
    description: 'Gives `groups`, one for each pipeline with its newest runs, in place of `runs`',
  }),
  status: z.enum(['pending', 'running', 'completed', 'failed']).optional(),
  consistency: z.enum(['local', 'strong']).optional(),
});
export const runQuerySchema = z.strictObject({
  consistency: z.enum(['local', 'strong']).optional(),
});
export const logPositionSchema = z
  .string()
  .regex(/^(?:0|\d{1,15}\.\d{1,15})$/, 'as the id of an event of this stream');
const followSchema = z
  .enum(['true', 'false'])
  .optional()
  .meta({ description: 'Goes on until the module is final' });
const tailSchema = z.coerce
  .number()
  .int()
  .min(0)
  .max(LOG_TAIL_LINES_MAX)
  .optional()
  .meta({ description: 'Of what is there already only the last lines, at most 1 MiB' });
const attemptSchema = z.coerce
  .number()
  .int()
  .min(1)
  .max(RETRY_ATTEMPTS_MAX)
  .optional()
  .meta({ description: 'Only this attempt' });
export const logQuerySchema = z
  .strictObject({
    attempt: attemptSchema,
    follow: followSchema,
    tail: tailSchema,
    after: logPositionSchema
      .optional()
      .meta({ description: 'As Last-Event-ID, for those that cannot set a header' }),
    before: logPositionSchema
      .optional()
      .meta({ description: 'Nothing from there on; not with follow' }),
  })
  .refine(
    ({ follow, before }) => follow !== 'true' || before === undefined,
    'before and follow exclude each other',
  );
export const runLogQuerySchema = z.strictObject({
  follow: followSchema,
  tail: tailSchema.meta({
    description: 'Of what each module has printed already only the last lines, at most 1 MiB',
  }),
});
export const logHitsQuerySchema = z.strictObject({
  text: z
    .string()
    .min(1)
    .max(LOG_TEXT_LENGTH_MAX)
    // oxlint-disable-next-line no-control-regex -- these are what it is about
    .regex(/^[^\u0000-\u0008\n-\u001f]*$/, 'a part of one line')
    .meta({ description: 'In upper or lower case' }),
  attempt: attemptSchema,
  before: logPositionSchema.optional().meta({ description: 'Only in what stands before it' }),
});
export const eventsQuerySchema = z.strictObject({
  after: z.coerce.number().int().min(0).max(Number.MAX_SAFE_INTEGER).optional(),
});
export const allEventsQuerySchema = eventsQuerySchema.extend({
  cluster: z.enum(['true', 'false']).optional(),
});
export const runEventsQuerySchema = eventsQuerySchema.extend({
  final: z.enum(['run', 'summary']).optional(),
});
export const readyQuerySchema = z.looseObject({ verbose: z.string().optional() });
export const sequenceSchema = z.coerce.number().int().min(0).max(Number.MAX_SAFE_INTEGER);
/** Quoted, as the draft of the IETF has it, or not: it is the same key. */
export const requestKeySchema = z
  .string()
  .regex(/^("?)[A-Za-z0-9._:-]{1,128}\1$/, '1 to 128 letters, digits and . _ : -');

function record<T extends z.ZodType>(value: T, countMax: number): z.ZodRecord<z.ZodString, T> {
  return z
    .record(key, value)
    .refine((object) => Object.keys(object).length <= countMax, `at most ${countMax} entries`);
}

/** Iterative, since a body of `[[[[…` must not overflow the stack. */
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

/** Positions out of range, names used twice, bundles that are not there, cycles. */
function* graphProblems(spec: Pick<RunSpec, 'modules' | 'bundles'>): Generator<GraphProblem> {
  const names = new Map<string, number>();
  let edges = 0;
  let sound = true;
  for (const [name, { cid }] of bundleBlobs(spec.bundles))
    if (name !== cid)
      yield { path: ['bundles', name], message: `goes by another name than its blob, ${cid}` };
  for (const [position, module] of spec.modules.entries()) {
    const earlier = names.get(module.name);
    if (earlier !== undefined)
      yield { path: ['modules', position, 'name'], message: `module ${earlier} has this name too` };
    names.set(module.name, position);
    const bundle = bundleHashOf(module.action);
    if (bundle !== undefined && !Object.hasOwn(spec.bundles, bundle))
      yield {
        path: ['modules', position, 'action', 'bundle'],
        message: 'is not among the bundles',
      };
    edges += module.needs.length;
    for (const [i, need] of module.needs.entries()) {
      if (need < spec.modules.length && need !== position) continue;
      sound = false;
      yield {
        path: ['modules', position, 'needs', i],
        message:
          need === position
            ? 'a module cannot need itself'
            : `there is no module at position ${need}`,
      };
    }
    if (new Set(module.needs).size < module.needs.length)
      yield { path: ['modules', position, 'needs'], message: 'names a module twice' };
  }
  if (edges > pipeline.PIPELINE_NEEDS_MAX)
    yield { path: ['modules'], message: `at most ${pipeline.PIPELINE_NEEDS_MAX} needs in all` };
  else if (sound) {
    const ordered = new Set(topologicalOrder(spec.modules));
    const stuck = spec.modules.findIndex((_module, position) => !ordered.has(position));
    if (stuck !== -1)
      yield {
        path: ['modules', stuck, 'needs'],
        message: `module ${JSON.stringify(spec.modules[stuck]?.name)} is part of a cycle, or needs one`,
      };
  }
}
