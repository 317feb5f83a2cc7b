/** The driver of `run:` modules. Each command is a shell process under the supervisor. */
import type { Execution } from '../../../ports/executor.ts';
import { decodeServices } from '../../../upgrade/services/stored-services.ts';
import type { JobHead } from '../../shared/messages.ts';
import { closeContainers } from '../container/container.ts';
import { sweepContainers } from '../container/leftovers.ts';
import { requestContainers } from '../container/request.ts';
import type { ActionOf, Driver } from '../driver.ts';
import type { JobTools } from '../job.ts';
import { CommandJob, type RunHead } from './command-job.ts';
import type { CommandTools } from './command-process.ts';
import { DaemonSweeper } from './daemon-sweeper.ts';
import { Launchers } from './launchers.ts';
import { programOf, withoutScriptVariables } from './program.ts';
import { findShell } from './shell.ts';
import { findPerl } from '../../process/start-program.ts';
import { givenIdentity } from '../../shared/environment.ts';
import { singleQuote } from '../../../core/text/shell-quote.ts';
import { programPath } from '../../../programs.ts';
import { CPUS_VARIABLE, wholeCpus } from '../../../core/cell/cache/cpu-count.ts';

export const commandDriver: Driver<ActionOf<'run'>> = {
  createRunner: ({ nodeName }) => ({
    start(task) {
      const { execution, action, env, startJob } = task;
      if (execution.publication !== undefined) {
        const command = `exec ${[process.execPath, programPath('publisher')].map(singleQuote).join(' ')}`;
        return startJob({
          head: { command, env: {} },
          body: JSON.stringify(execution.publication),
        });
      }
      const { invocation } = execution.spec;
      const {
        command,
        services,
        env: all,
      } = decodeServices(
        invocation === undefined
          ? { command: action.command, env }
          : { command: '', env: withoutScriptVariables(env) },
      );
      const { env: own, ...containers } = requestContainers(task, services, all);
      const head: Omit<RunHead, Exclude<keyof JobHead, 'program'>> = {
        command,
        ...(invocation && { program: programOf(invocation, execution.item, execution.inputs) }),
        env: commandEnvironment(execution, own, nodeName),
        ...(services.length === 0 ? {} : { services }),
        ...containers,
        ...shellSettingsOf(execution.spec),
      };
      return startJob({ head, body: JSON.stringify(execution.params) });
    },
  }),

  createJobFactory(shared) {
    const tools = commandToolsOf(shared);
    return {
      create: (id, head) => new CommandJob(id, head as RunHead, toolsOfJob(head as RunHead, tools)),
      stop: closeContainers,
    };
  },

  // This covers the containers of modules with steps, too.
  sweep: sweepContainers,
};

/** Returns the module's settings that apply to a command and to steps alike. */
export function shellSettingsOf({ sandbox, temporaryHome }: Execution['spec']): Partial<RunHead> {
  return { ...(sandbox && { sandbox }), ...(temporaryHome && { temporaryHome }) };
}

export function toolsOfJob(head: RunHead, common: CommandTools): CommandTools {
  const { sandbox, temporaryHome, shareRoots } = head;
  const cgroup = common.cgroups?.create(head, head.driver === 'run' && head.services === undefined);
  const tools =
    (cgroup ?? shareRoots) === undefined
      ? common
      : { ...common, ...(cgroup && { cgroup }), shareRoots };
  if (sandbox === true) return { ...tools, isSandboxed: true };
  return temporaryHome === true ? { ...tools, hasTemporaryHome: true } : tools;
}

const toolsBySupervisor = new WeakMap<JobTools, CommandTools>();

/** Returns the tools for running shells. All drivers of a supervisor share one pool of launchers. */
export function commandToolsOf(shared: JobTools): CommandTools {
  const known = toolsBySupervisor.get(shared);
  if (known !== undefined) return known;
  const { init, signals } = shared;
  const path = init.env['PATH'] ?? '';
  const launchers = new Launchers({
    perl: findPerl(path),
    countMax: init.launchersMax,
    mark: `${init.scope}/${init.boot}-launcher`,
    cgroups: shared.cgroups,
    signals,
    // A launcher is the parent of its command. If it is killed, the command's exit is never
    // reported, so treat that like the death of the supervisor.
    onLost: () => shared.onFatal('the launcher process of a running command was killed'),
  });
  const sweeper = new DaemonSweeper(shared, launchers);
  const tools: CommandTools = {
    ...shared,
    shell: findShell(path),
    launchers,
    onEnd: (...end) => {
      shared.onEnd(...end);
      sweeper.schedule();
    },
  };
  toolsBySupervisor.set(shared, tools);
  return tools;
}

/**
 * Adds the SKEIN_* variables to `pipelineEnv`. They take precedence, so that a module's `env`
 * cannot override values such as SKEIN_RUN_ID.
 */
export function commandEnvironment(
  execution: Execution,
  pipelineEnv: Readonly<Record<string, string>>,
  nodeName: string,
): Record<string, string> {
  const { memory = 0, cpu = execution.spec.requires.cpu, trigger } = execution;
  const { name, index } = givenIdentity(execution);
  return {
    ...pipelineEnv,
    SKEIN_RUN_ID: execution.runId,
    SKEIN_MODULE: name,
    SKEIN_ATTEMPT: String(execution.attempt),
    SKEIN_FENCE: String(execution.fence),
    SKEIN_NODE: nodeName,
    [CPUS_VARIABLE]: String(wholeCpus(cpu)),
    ...(memory === 0 ? {} : { SKEIN_MEMORY: String(memory) }),
    ...(trigger && {
      SKEIN_TRIGGER: trigger.name,
      SKEIN_SCHEDULED_TIME: new Date(trigger.time).toISOString().replace(/\.\d+Z$/, 'Z'),
    }),
    SKEIN_IDEMPOTENCY_KEY: execution.idempotencyKey,
    ...(index === undefined ? {} : { SKEIN_ITEM_INDEX: String(index) }),
  };
}
