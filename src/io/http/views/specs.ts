/** What a run and its modules were told to do. */
import * as z from 'zod';
import { graceMsOf } from '../../../core/cell/spec/policy.ts';
import type { ModuleSpec, RunSpec } from '../../../core/cell/spec/types.ts';
import { values } from './common.ts';
import { kindOf } from '../../../records/actions.ts';

export const runPipelineSchema = z
  .strictObject({
    runId: z.string(),
    name: z.string(),
    file: z.string().nullable(),
    text: z.string().nullable().meta({
      description: 'As it was written; null for a run that a program made',
    }),
    params: values.meta({
      description: 'As another run takes them: numbers with their text where that tells more',
    }),
  })
  .meta({ id: 'RunPipeline' });

export const moduleToldSchema = z
  .strictObject({
    runId: z.string(),
    module: z.string(),
    kind: z.enum(['run', 'bundle', 'registered']),
    command: z.string().meta({ description: 'Of the shell, or the function and its file' }),
    variables: z
      .array(
        z.strictObject({
          name: z.string(),
          written: z.string(),
          value: z.string().nullable().meta({ description: 'null where it is not known' }),
        }),
      )
      .meta({ description: 'Those of the run come first, then its own' }),
    inputs: z.array(
      z.strictObject({
        variable: z.string(),
        from: z.string().meta({ description: 'A parameter, or MODULE.OUTPUT' }),
      }),
    ),
    attempts: z.int(),
    timeoutMs: z.number(),
    graceMs: z.number().meta({ description: 'From SIGTERM to SIGKILL when it is stopped' }),
  })
  .meta({ id: 'ModuleTold' });

export type RunPipelineJson = z.infer<typeof runPipelineSchema>;
export type ModuleToldJson = z.infer<typeof moduleToldSchema>;

/** @param known values of the variables, as far as they are known. */
export function presentTold(
  runId: string,
  spec: RunSpec,
  module: ModuleSpec,
  known: Readonly<Record<string, string>>,
): ModuleToldJson {
  const { name, action, files, retry, timeoutMs } = module;
  return {
    runId,
    module: name,
    kind: action.type,
    command: kindOf(action).describe(action),
    variables: Object.entries({ ...spec.env, ...module.env }).map(([variable, written]) => ({
      name: variable,
      written,
      value: known[variable] ?? null,
    })),
    inputs: (files?.inputs ?? []).map((input) => ({
      variable: input.variable,
      from: 'param' in input ? input.param : `${spec.modules[input.module]!.name}.${input.output}`,
    })),
    attempts: retry.attempts,
    timeoutMs,
    graceMs: graceMsOf(module),
  };
}
