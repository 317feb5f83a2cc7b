/** Presents the logs of one service of a module in the form of the module's own logs. */
import { SkeinError } from '../../errors.ts';
import type { ExecutionLog, ModuleLogs } from './view.ts';

/** Returns the names of the services that have a log in this execution. */
export function servicesOf({ state, log }: ExecutionLog, logs: ModuleLogs): readonly string[] {
  return state === 'ended' ? (log?.services ?? []).map(({ name }) => name) : (logs.services ?? []);
}

/** Returns the service's logs, or an error if the module has no such service. */
export function serviceLogs(logs: ModuleLogs, service: string): ModuleLogs | SkeinError {
  const { executions, module, services = [] } = logs;
  const known = new Set([...services, ...executions.flatMap((each) => servicesOf(each, logs))]);
  if (!known.has(service))
    return new SkeinError(
      'REQUEST_INVALID',
      known.size === 0
        ? `${module} has no service logs: it has no services, has not run, or ran under a version of Skein that did not keep them`
        : `${module} has no service ${JSON.stringify(service)}; its services are ${[...known].join(', ')}`,
      { hint: `See the module's own log with \`skein logs ${logs.runId} ${module}\`.` },
    );
  return {
    ...logs,
    services: [],
    executions: executions.map(({ logIndex: _index, ...execution }) => ({
      ...execution,
      tail: '',
      log: execution.log?.services?.find(({ name }) => name === service)?.log ?? null,
    })),
  };
}
