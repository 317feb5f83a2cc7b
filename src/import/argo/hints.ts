/** What the report says about the keys that are not translated. Other keys need attention. */
import { harmless, info, unless, type Hints } from '../notes.ts';

const FILES = 'pass files between modules with `inputs` and `outputs`, or use `container.volumes`';
const KUBERNETES = 'Skein does not run on Kubernetes';
const STORAGE = 'transfer the files in the command';

function all(keys: string, hint: Hints[string]): Hints {
  return Object.fromEntries(keys.split(/\s+/).map((key) => [key, hint]));
}

export const hints: Hints = {
  ...all(
    `annotations archiveLogs container.name failedJobsHistoryLimit imagePullPolicy labels
    metadata.creationTimestamp metadata.generation metadata.resourceVersion metadata.uid
    parameters.description podDisruptionBudget podGC podMetadata script.name status
    successfulJobsHistoryLimit workflowMetadata`,
    harmless,
  ),
  ...all(
    `allowPrivilegeEscalation automountServiceAccountToken capabilities.drop executor fsGroup
    podPriorityClassName ports priorityClassName container.readinessProbe readOnlyRootFilesystem retryStrategy.affinity
    schedulerName seccompProfile serviceAccountName tolerations`,
    info(KUBERNETES),
  ),
  ...all('runAsGroup runAsNonRoot runAsUser', info('containers run as root')),
  ...all(
    'archive archiveLocation artifactGC artifactRepositoryRef ttlStrategy',
    info("artifacts, logs and runs follow the cluster's storage settings"),
  ),
  ...all('volumeClaimGC volumeClaimTemplates volumes', info('each mount is reported separately')),
  ...all('mirrorVolumeMounts volumeMounts', FILES),
  ...all('artifactory azure gcs git hdfs artifacts.http oss s3', STORAGE),
  ...all('semaphore semaphores', 'set `limit: { key: NAME, max: N }` on the modules'),
  ...all('activeDeadlineSeconds timeout', 'set `timeout` on the modules'),
  'ephemeral-storage': info('disk space is not reserved'),
  'parameters.enum': info('only the parameters of the pipeline are checked'),
  globalName: info('refer to the output of the module instead'),
  imagePullSecrets: info("log in to the registry with each node's container engine"),
  metrics: info('each node serves metrics for all runs at GET /metrics'),
  priority: info('set `priority` on the pipeline or the module, from 1 to 10'),
  affinity: 'list the node requirements under `requires`',
  'arguments.artifacts': 'declare a parameter of type `files`, and list it under `inputs`',
  'backoff.maxDuration': 'limit each attempt with `timeout`, and their number with `attempts`',
  daemon: unless(/^false$/, 'declare it under `services` in the modules that need it'),
  envFrom: 'list the variables under `env`',
  failFast: unless(/^false$/, '`together` and `fail-fast` also cancel the work in progress'),
  initContainers: 'run their commands as the first steps of the module',
  memoize: 'set `cache: true` to reuse the result of an identical module',
  'retryStrategy.expression': 'list the exit codes to retry under `retry.only`',
  retryStrategy: 'set `retry` on the modules',
  'secretKeyRef.optional': unless(/^false$/, 'set the secret, or remove the variable'),
  suspend: unless(/^false$/, 'pause the run or its trigger, or add a module with `wait`'),
  synchronization: 'set `mutex` on the modules, or `concurrency` on the pipeline',
  when: 'test the condition in a first module',
  '*': KUBERNETES,
};
