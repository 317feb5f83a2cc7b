/** Translates a job's `environment`, whose protection rules and variables are project settings. */
import { quote } from '../../pipeline/text/problems.ts';
import { at, subtreeText } from '../yaml-access.ts';
import type { Job } from './jobs.ts';
import { isPredefined, isSecret } from './predefined.ts';

/** Returns the name of the job's environment as it is written, or undefined if it has none. */
export function environmentName({ node }: Job): string | undefined {
  const environment = at(node, 'environment');
  return environment && subtreeText(at(environment, 'name') ?? environment);
}

export function isDeployment({ variables }: Job): boolean {
  return /^(?:start|stop)$/.test(variables.written('CI_ENVIRONMENT_ACTION') ?? '');
}

/** Gives a `todo` to the jobs that read the same secret or parameter in different environments. */
export function reportSharedSettings(jobs: readonly Job[]): void {
  const reads = jobs
    .filter((job) => environmentName(job) !== undefined)
    .flatMap((job) => settingsReadBy(job).map((name) => ({ job, name })));
  for (const [name, group] of Map.groupBy(reads, (read) => read.name)) {
    if (new Set(group.map(({ job }) => environmentName(job))).size === 1) continue;
    const what = `${quote(name)} can differ between environments, but Skein has one value for each name`;
    const instead = 'give each environment its own name, unless the values are the same';
    for (const { job } of group) {
      const { notes } = job.variables.read;
      notes.during(() => notes.attention(at(job.node, 'environment')!, what, instead), job.reasons);
    }
  }
}

function settingsReadBy({ node, variables }: Job): string[] {
  return [...variables.reachedFrom(subtreeText(node))].filter(
    (name) =>
      !variables.has(name) &&
      (isSecret(name)
        ? !name.startsWith('CI_')
        : !isPredefined(name) && variables.parameters.declared.has(name)),
  );
}
