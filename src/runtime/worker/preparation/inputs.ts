/** Puts the listed files into the execution, as its inputs and as the file of its item. */
import { filesOf } from '../../../core/cell/spec/files/files.ts';
import { inputsFrom } from '../claim-files.ts';
import type { PreparationStep, StepResult } from './step.ts';

export const inputsStep: PreparationStep = {
  // A publisher gets its input from `publishStep`.
  applies: ({ execution: { spec }, refs }) =>
    (filesOf(spec).inputs.length > 0 || refs.length > 0) && spec.publishes === undefined,

  prepare(execution, { claim, found: { lists, itemFile } }): StepResult {
    const { spec, item } = execution;
    return {
      execution: {
        ...execution,
        inputs: inputsFrom(spec, claim.given, lists),
        ...(item && itemFile && { item: { ...item, file: itemFile } }),
      },
    };
  },
};
