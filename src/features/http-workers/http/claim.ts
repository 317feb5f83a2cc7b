/** Derives what an HTTP worker sees of a claim: its `with`, its input files and its outputs. */
import { filesOf } from '../../../core/cell/spec/files/files.ts';
import type { BlobFile, Json } from '../../../core/cell/spec/types.ts';
import { assert } from '../../../core/lib/assert.ts';
import { heldValues } from '../../../core/lib/values/output-values.ts';
import { SkeinError } from '../../../errors.ts';
import { describeUnsetOutputs } from '../../../pipeline/check/unset-values.ts';
import { evaluateEnv, type ExpressionContext } from '../../../pipeline/expressions/expressions.ts';
import { evaluateJson, templatesIn } from '../../../pipeline/expressions/json-templates.ts';
import type { Execution } from '../../../ports/executor.ts';
import {
  completeNeedsOf,
  needsOf,
  portableItem,
} from '../../../executor/node/execution-message.ts';
import { inputsWithItem } from '../../../executor/node/files.ts';
import { resolveOutputs, type ResolvedOutput } from '../../../executor/shared/computed-outputs.ts';
import { ITEM_PATH_VARIABLE } from '../../../executor/shared/messages.ts';
import { checkWrittenRow } from '../../../pipeline/tables/text-cells/written-rows.ts';

export interface ClaimDescription {
  readonly with: Json;
  /** The `foreach` item. For a file, `value` is its path among `inputs`. */
  readonly item: { readonly index: number; readonly value: Json } | null;
  /** The input files by path, which starts with the name of the input and a slash. */
  readonly inputs: ReadonlyMap<string, BlobFile>;
  readonly outputs: readonly ResolvedOutput[];
  /** Names the output values that `with` reads but that were never set, or is ''. */
  readonly remark: string;
}

/** @throws SkeinError MODULE_SPAWN, MODULE_INPUT or MODULE_OUTPUT, which must fail the module */
export function describeClaim(execution: Execution): ClaimDescription {
  const { spec, env, params, runId, runName, item, trigger } = execution;
  assert(spec.action.type === 'worker', 'an HTTP worker gets only modules with `worker`');
  checkWrittenRow(execution);
  const written = JSON.parse(spec.action.with) as Json;
  const needs = needsOf(withHeldValues(execution));
  const portable = item && portableItem(item, spec);
  const path = item?.file ? `${ITEM_PATH_VARIABLE}/${item.file.path}` : undefined;
  const context: ExpressionContext = {
    params,
    needs,
    completeNeeds: completeNeedsOf(execution),
    run: { id: runId, name: runName },
    module: { name: spec.name },
    trigger,
    ...(portable && { item: portable }),
  };
  const withPath = {
    ...context,
    ...(portable && path !== undefined && { item: { ...portable, path } }),
  };
  return {
    with: evaluateJson(written, { ...env, ...spec.env }, withPath),
    item: item === undefined ? null : { index: item.index, value: path ?? item.value },
    inputs: inputsOf(execution),
    outputs: resolveOutputs(filesOf(spec).outputs, (templates) => evaluateEnv(templates, context)),
    remark: describeUnsetOutputs(
      Object.fromEntries(templatesIn(written).entries()),
      needs,
      execution,
    ),
  };
}

/** A claim from another node has parsed values, which expressions would copy element by element. */
function withHeldValues(execution: Execution): Execution {
  const needs = Object.entries(execution.needs).map(
    ([name, values]) => [name, heldValues(values)] as const,
  );
  return { ...execution, needs: Object.fromEntries(needs) };
}

function inputsOf(execution: Execution): Map<string, BlobFile> {
  const inputs = new Map<string, BlobFile>();
  for (const { variable, files, folders = [] } of inputsWithItem(execution)) {
    // The files behind such a link are not listed, so the worker would silently miss them.
    const link = folders.find((folder) => folder.link !== undefined);
    if (link !== undefined)
      throw new SkeinError(
        'MODULE_INPUT',
        `input ${variable}: ${JSON.stringify(link.path)} is a symlink to a directory, which an HTTP worker cannot receive; replace it with a copy`,
      );
    for (const file of files) inputs.set(`${variable}/${file.path}`, file);
  }
  return inputs;
}
