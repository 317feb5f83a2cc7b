/** Starts the jobs of a deployed task that have come in one request. */
import { isSkeinError, type SkeinError } from '../../../errors.ts';
import type { Caller } from '../../../http/auth/roles.ts';
import { checkStart } from '../../../http/auth/token-scope.ts';
import type { JobStarter, Started } from '../../../http/submissions/job-batch.ts';
import { jobFields } from '../../../pipeline/jobs/job-fields.ts';
import { jobSettingsOf } from '../../../pipeline/jobs/with-job-options.ts';
import { valueFault } from '../../../pipeline/text/map-reader.ts';
import type { FireAnswer, FireRequest } from '../../../runtime/api.ts';
import type { TriggerToStart } from '../../../runtime/api/triggers.ts';
import { isCheckedEachRun } from '../core/outline.ts';
import { withTaskInput } from '../io/task-input.ts';
import { runByHand, startedOf, type RunServices } from './run-by-hand.ts';

interface Sender extends Pick<FireRequest, 'isAbandoned'> {
  readonly caller: Caller;
}

export function jobStarterOf(
  services: RunServices,
  trigger: TriggerToStart,
  { caller, isAbandoned }: Sender,
): JobStarter {
  const { name, id, version, spec, on } = trigger;
  const start = { name, now: Date.now() };
  const takesAnyInput =
    on.repository === undefined &&
    !isCheckedEachRun(spec) &&
    withTaskInput(trigger, { input: 'null' }) !== undefined;
  const outcomeOf = (
    answer: FireAnswer | SkeinError | undefined,
  ): Started | SkeinError | undefined => {
    if (answer === undefined || isSkeinError(answer)) return answer;
    // The new version may have to be compiled.
    const isOutdated = answer.outcome === 'skipped' && answer.reason === 'changed';
    return isOutdated ? undefined : startedOf(trigger, answer);
  };
  return {
    settingsOf({ params, ...given }) {
      const options = jobFields(given);
      checkStart(caller, trigger, params, undefined, options);
      if (!takesAnyInput || valueFault(params?.input ?? '') !== undefined) return undefined;
      return { ...params, ...jobSettingsOf(spec, options, start) };
    },
    async together(checked) {
      const jobs = checked.map(({ requestKey: key, job }) => ({ key, job }));
      const request = { trigger: { name, id }, version, jobs, by: caller.actor, isAbandoned };
      return (await services.triggers.fireJobs(request)).map(outcomeOf);
    },
    alone: ({ requestKey, ...body }) =>
      runByHand(services, { trigger, body, requestKey, caller, isAbandoned }),
  };
}
