/** Orders and groups the failures of a run. */
import {
  failureMessage,
  groupFailures,
  type FailureFacts,
} from '../../../core/text/failure-groups.ts';
import type { Failure, RunModel } from '../run-model.ts';

export interface FailureGroup {
  readonly first: Failure;
  readonly reason: string;
  /** Whether these modules are allowed to fail without failing the run. */
  readonly mayFail: boolean;
  readonly modules: readonly number[];
}

/**
 * Groups similar failures, because thousands of modules with the same error are one problem to
 * fix. The earliest failure comes first, because it often causes the others. Allowed failures
 * come last.
 */
export function failureGroups(model: RunModel): FailureGroup[] {
  // A module that failed without starting has no time, and is listed after the others.
  const endOf = ({ module }: Failure): number =>
    model.startedAt[module] === 0
      ? Number.MAX_VALUE
      : model.startedAt[module]! + model.beganMs[module]! + model.durations[module]!;
  const failures = [...model.failures.values()].sort((a, b) => endOf(a) - endOf(b));
  return groupFailures(failures, (failure) => factsOf(model, failure)).map((group) => {
    const facts = factsOf(model, group[0]!);
    const modules = group.map(({ module }) => module);
    return { first: group[0]!, reason: failureMessage(facts), mayFail: facts.mayFail, modules };
  });
}

function factsOf(model: RunModel, failure: Failure): FailureFacts {
  const at = failure.module;
  const module = model.names[model.itemOf[at]!] ?? model.names[at]!;
  const [, item = ''] = / \((.+)\)$/.exec(model.titles[at]!) ?? [];
  return { ...failure, module, item, mayFail: model.termsOf(at)?.continueOnError === true };
}
