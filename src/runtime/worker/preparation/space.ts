/** Lets an item start only if the node has the disk space for it, before its files are fetched. */
import { filesOf } from '../../../core/cell/spec/files/files.ts';
import { ITEM_TREE_VARIABLE } from '../../../core/cell/spec/lists/exec-rows.ts';
import type { FilesRef } from '../../../core/cell/spec/types.ts';
import { totalSize } from '../../../core/lib/total-size.ts';
import type { Execution, InputFile } from '../../../ports/executor.ts';
import type { Flow } from '../../flow.ts';
import type { ItemRequest } from '../space-admission.ts';
import type { Claim, Preparation, PreparationStep, StepResult } from './step.ts';

export const spaceStep: PreparationStep = {
  applies({ execution, refs }, { space }): boolean {
    if (execution.item === undefined || space === undefined) return false;
    const hasOutputs = filesOf(execution.spec).outputs.length > 0;
    return refs.length > 0 || (hasOutputs && !space.isNegligible(execution, 0));
  },

  *prepare(execution, preparation): Flow<StepResult> {
    const { claim, tools, found } = preparation;
    const inputBytes = totalSize(claim.given.inputs.flat()) + (found.itemFile?.size ?? 0);
    if (tools.space!.isNegligible(execution, inputBytes)) return { execution };
    const refusal = yield* tools.space!.admit(execution, requestOf(execution, preparation));
    if (refusal === undefined) return { execution };
    const { error, counts } = refusal;
    // The leader counts a requeue that has a log, and in the end fails the item.
    return counts ? { error, tail: `${error.message}\n` } : { error };
  },
};

function requestOf(execution: Execution, { claim, tools, found }: Preparation): ItemRequest {
  const { spec, item, inputs } = execution;
  const isStored = ({ realPath }: InputFile): boolean => realPath === undefined;
  const isOwn = (variable: string): boolean => ownVariables(execution).includes(variable);
  const filesOfInputs = (own: boolean): InputFile[] =>
    inputs.filter(({ variable }) => isOwn(variable) === own).flatMap(({ files }) => files);
  const own = [...filesOfInputs(true), item?.file ?? []].flat().filter(isStored);
  const common = filesOfInputs(false).filter(isStored);
  // `skein exec` always copies its item, because the command may edit it.
  const linkedBytesMin = tools.context.ports.executor.linkedBytesMin ?? Infinity;
  const isCopied = ({ size }: InputFile): boolean => size < linkedBytesMin;
  const copied = [...common.filter(isCopied), ...(spec.invocation ? own : own.filter(isCopied))];
  const ownBytes = totalSize(ownRefs(claim)) + (found.itemFile?.size ?? 0);
  const writesHere = filesOf(spec).outputs.length > 0 && !spec.invocation?.shareResults;
  return {
    copiedBytes: totalSize(copied),
    ownBytes,
    guessedBytes: writesHere ? ownBytes : 0,
    absent: [...own, ...common, claim.given.checkpoint ?? []]
      .flat()
      .filter(({ cid }) => tools.blobs.get(cid) === undefined),
  };
}

function ownVariables({ item }: Execution): string[] {
  return [ITEM_TREE_VARIABLE, ...(item?.rowFiles ?? []).map(({ variable }) => variable)];
}

/** Returns the files of the item's row. Unlike the execution's inputs, they have sizes on shares too. */
function ownRefs({ execution, given }: Claim): FilesRef[] {
  const variables = ownVariables(execution);
  return filesOf(execution.spec).inputs.flatMap(({ variable }, at) =>
    variables.includes(variable) ? given.inputs[at]! : [],
  );
}
