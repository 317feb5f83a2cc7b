/**
 * Routes for the specification and pipeline file of a run, and for the specification of a module.
 */
import * as z from 'zod';
import { SOURCE_VARIABLE } from '../../core/cell/spec/files/source.ts';
import type { Json, RunSpec } from '../../core/cell/spec/types.ts';
import { newerNamesIn, ownFunctions } from '../../records/expression-names.ts';
import { evaluateEnv } from '../../pipeline/expressions/expressions.ts';
import { withoutSecretVariables } from '../../pipeline/expressions/secret-references.ts';
import { paramsForRerun } from '../../pipeline/compile/origin.ts';
import type { ModuleView, NodeApi } from '../../runtime/api.ts';
import { requireFiles } from '../auth/read-access.ts';
import { abortOf } from '../server/abort-signal.ts';
import { sendLarge } from '../server/large-json.ts';
import { authoredView, givenOfRun, textOfRun } from '../../io/submissions/run-origin.ts';
import { runSpecSchema } from '../server/schemas.ts';
import {
  moduleDefinitionSchema,
  presentModuleDefinition,
  runPipelineSchema,
} from '../views/specs.ts';
import { withMatrixNames } from '../views/matrix-names.ts';
import { execCommandField } from '../views/written-command.ts';
import { operation } from '../server/operation.ts';
import { reproductionSchema } from '../views/reproduction.ts';

const definitionQuerySchema = z.strictObject({
  display: z.enum(['true', 'false']).optional().meta({
    description: 'Show `matrix.KEY` and the command of `skein exec` as the user wrote them',
  }),
});

export const specOperations = [
  operation('GET /api/v1/runs/{run}/spec', {
    summary: 'Get the compiled specification of a run',
    role: 'viewer',
    description:
      'The result can be submitted as `spec`. Fails with 410 if the run finished too long ago.',
    answer: runSpecSchema,
    handle: async ({ api }, { params: { run }, reply }) => sendLarge(reply, await api.spec(run)),
  }),
  operation('GET /api/v1/runs/{run}/pipeline', {
    summary: 'Get the pipeline file and parameters of a run',
    role: 'viewer',
    description:
      'The file is returned as written, without evaluating expressions. A TypeScript pipeline is stored only by a trigger, as JSON.',
    answer: runPipelineSchema,
    handle: async ({ api, blobs }, { params: { run }, reply }) => {
      const { runId } = await api.summary(run);
      const spec = await api.spec(runId);
      const text = await textOfRun(spec, blobs, abortOf(reply));
      // A stored text that this version refuses must still be readable.
      const given = await givenOfRun(spec, text ?? '').catch(() => undefined);
      return {
        runId,
        name: spec.name,
        file: spec.origin?.file ?? null,
        text: text ?? null,
        ...(await authoredView(spec, blobs, abortOf(reply))),
        params: { ...paramsForRerun(spec) },
        ...(given && text !== undefined && { given: [...given] }),
      };
    },
  }),
  operation('GET /api/v1/runs/{run}/modules/{module}/spec', {
    summary: "Get a module's command, environment variables and inputs",
    role: 'viewer',
    query: definitionQuerySchema,
    answer: moduleDefinitionSchema,
    handle: async ({ api, blobs }, { params: { run, module: name }, query, reply }) => {
      const { runId } = await api.summary(run);
      const [spec, view] = await Promise.all([
        api.spec(runId),
        api.moduleOf(runId, name, { partial: true }),
      ]);
      const found = spec.modules.find((module) => module.name === (view.item?.of ?? view.name))!;
      const told = presentModuleDefinition(
        runId,
        spec,
        found,
        await valuesOf(api, runId, spec, view),
      );
      // Hide the internal input that carries the pipeline's source files.
      const inputs = told.inputs.filter(({ variable }) => variable !== SOURCE_VARIABLE);
      const hidden = spec.occasion?.build?.role === 'problem' && { command: '', written: '' };
      const definition = { ...told, ...hidden, module: view.name, inputs };
      if (query.display !== 'true') return definition;
      // The command is still worth showing if the pipeline file is on no reachable node.
      const text =
        found.foreach && (await textOfRun(spec, blobs, abortOf(reply)).catch(() => undefined));
      const shown = text === undefined ? definition : withMatrixNames(definition, text);
      return { ...shown, ...execCommandField(spec, found) };
    },
  }),
  operation('GET /api/v1/runs/{run}/modules/{module}/reproduction', {
    summary: 'Get what `skein debug` needs to run a module elsewhere',
    role: 'viewer',
    showsFiles: true,
    description: 'It has no values of secrets. Fails with 400 if the module cannot be reproduced.',
    answer: reproductionSchema,
    handle: async ({ api }, { params: { run, module }, request, reply }) => {
      requireFiles(request);
      const { runId } = await api.summary(run);
      return sendLarge(reply, await api.reproduction(runId, module, abortOf(reply)));
    },
  }),
];

/**
 * Evaluates a module's environment variables in the same way as the node that runs it. Variables
 * that depend on a secret, a `foreach` item or the execution are omitted. The result is empty if
 * evaluation is not possible yet.
 */
async function valuesOf(
  api: NodeApi,
  runId: string,
  spec: RunSpec,
  view: ModuleView,
): Promise<Readonly<Record<string, string>>> {
  const { env, needs } = spec.modules.find(({ name }) => name === (view.item?.of ?? view.name))!;
  const own = withoutSecretVariables({ ...spec.env, ...env });
  const wanted = Object.values(own).some((text) => /\bneeds\b/.test(text)) ? needs : [];
  const outputs: Record<string, { readonly outputs: Readonly<Record<string, Json>> }> = {};
  try {
    for (const need of wanted) {
      const { name, values } = await api.moduleOf(runId, spec.modules[need]!.name);
      outputs[name] = { outputs: values };
    }
    const names = Object.keys(own).filter((name) =>
      newerNamesIn(own[name]).every((each) => ownFunctions.includes(each)),
    );
    const values = evaluateEnv(
      own,
      {
        params: spec.params,
        needs: outputs,
        run: { id: runId, name: spec.name },
        ...(spec.trigger && { trigger: spec.trigger }),
      },
      names,
    );
    // Only the node that ran the module knows the value of `item`.
    const known = Object.entries(values).filter(([name]) => !/\$\{\{.*\bitem\b/.test(own[name]!));
    return Object.fromEntries(known);
  } catch {
    return {};
  }
}
