/** What is told of a pipeline that is only looked at. */
import * as z from 'zod';
import { wordSchemas } from '../../../records/json-schema.ts';
import { count, termsShape } from './common.ts';

const value = z.union([z.string(), z.number(), z.boolean()]);

const paramSchema = z.strictObject({
  name: z.string(),
  type: z.enum(['string', 'integer', 'number', 'boolean', 'file', 'files']),
  description: z.string(),
  required: z.boolean().meta({
    description: 'Also of files with a default, which is a path on the machine of the pipeline',
  }),
  default: value.nullable().meta({ description: 'A number as text where JSON would change it' }),
  min: z.number().nullable(),
  max: z.number().nullable(),
  enum: z.array(value).meta({ description: 'The only values allowed; empty = any' }),
});

const problemSchema = z.strictObject({
  line: count.meta({ description: 'From 1; 0 = no place in the text' }),
  column: count.meta({ description: 'From 1, in UTF-16 units' }),
  param: z.string().meta({ description: 'The parameter with the wrong value, or empty' }),
  message: z.string(),
  found: z.string(),
  allowed: z.string(),
  hint: z.string(),
});

export const pipelineCheckSchema = z
  .strictObject({
    valid: z.boolean(),
    problems: z.array(problemSchema).meta({ description: 'The first ones, in order' }),
    problemsCount: count,
    name: z.string(),
    params: z.array(paramSchema).meta({ description: 'None while the file itself is wrong' }),
    modules: count,
    waves: count,
    steps: z
      .array(
        z.strictObject({
          name: z.string(),
          needs: z.array(z.string()),
          wave: count.meta({ description: 'From 1' }),
          ...wordSchemas,
          ...termsShape,
          skipped: z
            .boolean()
            .exactOptional()
            .meta({ description: 'It is not executed when nothing fails' }),
          items: count
            .nullable()
            .exactOptional()
            .meta({ description: 'Of a foreach or a matrix; null: only the run tells' }),
          node: z
            .string()
            .exactOptional()
            .meta({ description: 'Where it would go if nothing else ran' }),
          bytesToMove: count
            .exactOptional()
            .meta({ description: 'There, of the files that come with the run' }),
        }),
      )
      .meta({ description: 'The first modules, wave by wave' }),
    unplaced: z
      .array(
        z.strictObject({
          modules: z.array(z.string()).meta({ description: 'The first ones' }),
          count,
          text: z.string(),
        }),
      )
      .meta({ description: 'Modules that no node could take now, and why' }),
    concurrency: z
      .strictObject({ group: z.string(), cancelInProgress: z.boolean() })
      .exactOptional(),
    assumedTools: z.array(z.string()).meta({
      description: 'Programs for which the nodes look when the run requires them, and not before',
    }),
  })
  .meta({ id: 'PipelineCheck' });

export type PipelineCheckJson = z.infer<typeof pipelineCheckSchema>;
export type PipelineParamJson = z.infer<typeof paramSchema>;
export type PipelineProblemJson = z.infer<typeof problemSchema>;
