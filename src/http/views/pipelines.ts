/** Response schemas for pipeline validation. */
import * as z from 'zod';
import { passthroughSchemas } from '../../records/json-schema.ts';
import { count, conditionFieldsShape } from './common.ts';

const value = z.union([z.string(), z.number(), z.boolean()]);

const paramSchema = z.strictObject({
  name: z.string(),
  type: z.enum(['string', 'integer', 'number', 'boolean', 'file', 'files']),
  description: z.string(),
  required: z.boolean().meta({
    description:
      'Also true for a file parameter with a default, because that path is not on this node',
  }),
  default: value
    .nullable()
    .meta({ description: 'A number is given as a string if JSON would change its spelling' }),
  computed: z.string().exactOptional().meta({
    description: 'A default that is an expression. If it can be evaluated, no value is required',
  }),
  min: z.number().nullable(),
  max: z.number().nullable(),
  enum: z.array(value).meta({ description: 'The allowed values; empty if any value is allowed' }),
});

const problemSchema = z.strictObject({
  line: count.meta({ description: 'Starts at 1; 0 if the problem has no position' }),
  column: count.meta({ description: 'Starts at 1, in UTF-16 code units' }),
  param: z.string().meta({ description: 'The parameter with the wrong value, or empty' }),
  message: z.string(),
  found: z.string(),
  allowed: z.string(),
  hint: z.string(),
});

export const pipelineCheckSchema = z
  .strictObject({
    valid: z.boolean(),
    problems: z.array(problemSchema).meta({ description: 'The first problems, in order' }),
    problemsCount: count,
    name: z.string(),
    params: z
      .array(paramSchema)
      .meta({ description: 'Empty if the pipeline file itself is invalid' }),
    modules: count,
    waves: count,
    steps: z
      .array(
        z.strictObject({
          name: z.string(),
          needs: z.array(z.string()),
          wave: count.meta({ description: 'Starts at 1' }),
          ...passthroughSchemas,
          ...conditionFieldsShape,
          skipped: z
            .boolean()
            .exactOptional()
            .meta({ description: 'Whether the module is skipped if nothing fails' }),
          items: count.nullable().exactOptional().meta({
            description: 'Number of `foreach` or `matrix` items; null if known only at run time',
          }),
          node: z
            .string()
            .exactOptional()
            .meta({ description: 'Where the module would run on an idle cluster' }),
          bytesToMove: count
            .exactOptional()
            .meta({ description: 'Bytes of submitted files to transfer to that node' }),
        }),
      )
      .meta({ description: 'The first 100 modules, in wave order' }),
    unplaced: z
      .array(
        z.strictObject({
          modules: z.array(z.string()).meta({ description: 'The first module names' }),
          count,
          text: z.string(),
        }),
      )
      .meta({ description: 'Modules that no current node can run, and why' }),
    warnings: z
      .array(z.string())
      .exactOptional()
      .meta({ description: 'Warnings about tables, such as the lines that would be skipped' }),
    concurrency: z
      .strictObject({ group: z.string(), cancelInProgress: z.boolean() })
      .exactOptional(),
    on: z
      .strictObject({
        schedule: z.array(z.strictObject({ cron: z.string(), timezone: z.string() })),
        next: z.array(z.iso.datetime()).meta({ description: 'The next three scheduled times' }),
        webhook: z.string().exactOptional().meta({ description: 'The provider' }),
        folder: z.string().exactOptional().meta({ description: 'The watched directory' }),
        warning: z
          .string()
          .exactOptional()
          .meta({ description: 'Names an event that the trigger would ignore' }),
        supplied: z.array(z.string()).meta({
          description: 'The parameters that need no value, because each occasion has one',
        }),
      })
      .exactOptional()
      .meta({ description: 'What would start the pipeline if it were registered as a trigger' }),
    needs: z
      .strictObject({ listings: z.array(z.string()), files: z.array(z.string()) })
      .exactOptional()
      .meta({
        description: 'With `local`: what to add to it before the pipeline can be validated',
      }),
    source: z
      .array(z.string())
      .exactOptional()
      .meta({ description: 'With `local`: the `source` patterns, if a module uses source files' }),
    assumedTools: z.array(z.string()).meta({
      description:
        'Tools that are assumed to exist, because nodes look for them only when a run requires them',
    }),
  })
  .meta({ id: 'PipelineCheck' });

export type PipelineCheckJson = z.infer<typeof pipelineCheckSchema>;
export type PipelineParamJson = z.infer<typeof paramSchema>;
export type PipelineProblemJson = z.infer<typeof problemSchema>;
