/** Response schemas for the pipeline file of a run and the specification of a module. */
import * as z from 'zod';
import { graceMsOf } from '../../core/cell/spec/policy.ts';
import type { ModuleSpec, RunSpec } from '../../core/cell/spec/types.ts';
import { values } from './common.ts';
import { writtenCommand } from './written-command.ts';
import { kindOf } from '../../records/actions.ts';

export const authoredShape = {
  authored: z
    .strictObject({
      text: z.string(),
      editable: z.boolean().meta({
        description: 'Whether it compiles with `from`. It does not if it uses reusable pipelines',
      }),
    })
    .exactOptional()
    .meta({
      description:
        'The file as its author wrote it. Present if `text` is an expanded form, as with `env-file`, reusable pipelines or `--only`',
    }),
};

export const runPipelineSchema = z
  .strictObject({
    runId: z.string(),
    name: z.string(),
    file: z.string().nullable(),
    text: z.string().nullable().meta({
      description: 'The pipeline file as written; null if a program created the run',
    }),
    ...authoredShape,
    params: values.meta({
      description:
        'Parameter values in the form for resubmitting them. Numbers keep their spelling where it matters',
    }),
    given: z.array(z.string()).exactOptional().meta({
      description: 'The parameters whose values were given, not taken from defaults',
    }),
  })
  .meta({ id: 'RunPipeline' });

export const moduleDefinitionSchema = z
  .strictObject({
    runId: z.string(),
    module: z.string(),
    kind: z.enum(['run', 'bundle', 'registered', 'steps', 'python', 'worker']),
    command: z
      .string()
      .meta({ description: 'The shell command, the steps, or the function and its file' }),
    written: z.string().exactOptional().meta({
      description: 'The shell command or the steps with their expressions, as in the pipeline',
    }),
    workingDirectory: z.string().exactOptional().meta({
      description: 'The `working-directory` of a shell command. Absent if it has none',
    }),
    services: z.array(z.strictObject({ name: z.string(), command: z.string() })).exactOptional(),
    variables: z
      .array(
        z.strictObject({
          name: z.string(),
          written: z.string(),
          value: z.string().nullable().meta({ description: 'Evaluated value; null if unknown' }),
        }),
      )
      .meta({ description: 'Environment variables of the run, followed by those of the module' }),
    inputs: z.array(
      z.strictObject({
        variable: z.string(),
        from: z.string().meta({ description: 'A parameter, or MODULE.OUTPUT' }),
      }),
    ),
    attempts: z.int(),
    timeoutMs: z.number(),
    graceMs: z
      .number()
      .meta({ description: 'Time between SIGTERM and SIGKILL when the module is stopped' }),
  })
  .meta({ id: 'ModuleTold' });

export type RunPipelineJson = z.infer<typeof runPipelineSchema>;
export type ModuleDefinitionJson = z.infer<typeof moduleDefinitionSchema>;

/** @param known The values of the environment variables that could be evaluated. */
export function presentModuleDefinition(
  runId: string,
  spec: RunSpec,
  module: ModuleSpec,
  known: Readonly<Record<string, string>>,
): ModuleDefinitionJson {
  const { name, action, files, retry, timeoutMs } = module;
  return {
    runId,
    module: name,
    kind: action.type,
    command:
      module.wait === undefined ? kindOf(action).describe(action) : `wait: ${module.wait.kind}`,
    ...writtenCommand(module),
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
