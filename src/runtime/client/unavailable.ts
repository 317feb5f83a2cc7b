/** The error for a request that needs a feature above the cluster's level. */
import { type Feature, featureLevels } from '../../core/cell/spec/level.ts';
import { SkeinError } from '../../errors.ts';

const subjects = {
  tables: 'replicated tables',
  access: 'tokens and the audit log',
  tokenLimits: 'tokens with limits',
  secrets: 'secrets',
  limitedSecrets: 'secrets that are limited to triggers',
  notifications: 'notifications',
  triggers: 'triggers',
  triggerProblems: '`expect` and the problems of triggers',
  compiledTriggers: 'watched shares and schedules with a remote `source`',
  history: 'summaries of expired runs',
  repositories: 'triggers that follow a repository',
  passFiltered: 'triggers with --pass-filtered',
  unplaceableInTriggers: 'triggers with --skip-unplaceable',
  jobUpdates: 'triggers with --waiting',
  childJobs: 'jobs that a task starts',
  backfills: 'backfills',
  placement: 'placement policies',
  fenceTimeout: 'fence timeouts',
  retention: 'retention settings and kept runs',
  cacheAge: 'retention settings for cached results',
  reproductions: 'reproductions of modules',
  taskPauses: 'pauses of single tasks',
  keptKeys: 'triggers with `keep-keys`',
  storedJobs: 'cancels of all waiting jobs of a task',
} satisfies Partial<Record<Feature, string>>;

export type NamedFeature = keyof typeof subjects;

export function unavailable(feature: NamedFeature): SkeinError {
  return new SkeinError(
    'VERSION_MISMATCH',
    `${subjects[feature]} need protocol level ${featureLevels[feature]}, which the cluster has not reached`,
    { hint: 'Upgrade all nodes, or wait a few seconds if the cluster has just started.' },
  );
}
