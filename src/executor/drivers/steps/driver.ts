/**
 * The driver of `steps:` modules. The job is that of a command, with a sequence of shells in
 * place of the single one.
 */
import { decodeServices } from '../../../upgrade/services/stored-services.ts';
import type { JobHead } from '../../shared/messages.ts';
import { CommandJob } from '../command/command-job.ts';
import {
  commandEnvironment,
  commandToolsOf,
  shellSettingsOf,
  toolsOfJob,
} from '../command/driver.ts';
import { requestContainers } from '../container/request.ts';
import type { ActionOf, Driver } from '../driver.ts';
import { StepSequence, type StepsHead } from './step-sequence.ts';

export const stepsDriver: Driver<ActionOf<'steps'>> = {
  createRunner: ({ nodeName }) => ({
    start(task) {
      const { execution, action, env, expressionContext, startJob } = task;
      const { services, env: all } = decodeServices({ command: action.services, env });
      const { env: own, ...containers } = requestContainers(task, services, all);
      const head: Omit<StepsHead, keyof JobHead> = {
        command: '',
        env: commandEnvironment(execution, own, nodeName),
        ...(services.length === 0 ? {} : { services }),
        ...containers,
        ...shellSettingsOf(execution.spec),
        action,
        context: expressionContext(),
      };
      return startJob({ head, body: JSON.stringify(execution.params) });
    },
  }),

  createJobFactory(shared) {
    const common = commandToolsOf(shared);
    return {
      create(id, given) {
        const head = given as StepsHead;
        const tools = toolsOfJob(head, common);
        const onRemark = (remark: string): void => tools.onRemark(id, { remark });
        return new CommandJob(
          id,
          head,
          tools,
          (init) => new StepSequence(head, { ...init, onRemark }, { ...tools, gpus: head.gpus }),
        );
      },
    };
  },
};
