/** The words of the format: those in force, those that a later version brings, and those of other tools. */
import { moduleWords } from '../../records/module.ts';

export const pipelineKeys = [
  'name',
  'params',
  'env',
  'env-file',
  'defaults',
  'source',
  'priority',
  'max-parallel',
  'barrier',
  'concurrency',
  'outputs',
  'modules',
  'jobs',
  '$schema',
] as const;
const ownModuleKeys = [
  'name',
  'run',
  'shell',
  'working-directory',
  'services',
  'uses',
  'with',
  'call',
  'needs',
  'dependsOn',
  'after',
  'together',
  'requires',
  'timeout',
  'timeout-minutes',
  'grace',
  'retry',
  'effectful',
  'env',
  'env-file',
  'duration',
  'priority',
  'mutex',
  'limit',
  'hedge',
  'cache',
  'checkpoint',
  'source',
  'inputs',
  'outputs',
  'outputs-on-failure',
  'if',
  'continue-on-error',
  'foreach',
  'strategy',
  'fail-fast',
  'max-parallel',
] as const;
/** Those that only the format has, and those that the record has by the same name. */
export const moduleKeys: readonly string[] = [
  ...ownModuleKeys,
  ...moduleWords.map(([name]) => name),
];
export const outputKeys = ['path', 'optional'] as const;
export const serviceKeys = ['run', 'port', 'ready', 'timeout'] as const;
export const strategyKeys = ['matrix', 'fail-fast', 'max-parallel'] as const;
export const runKeys = ['shell', 'working-directory'] as const;
export const requiresKeys = ['cpu', 'memory', 'labels', 'tools', 'os', 'arch'] as const;
export const retryKeys = [
  'attempts',
  'backoff',
  'factor',
  'jitter',
  'cap',
  'only',
  'never',
  'memory',
] as const;
/** Errors that `only` and `never` of `retry` may name beside exit codes. */
export const retryErrors = [
  'MODULE_EXIT',
  'MODULE_SIGNAL',
  'MODULE_MEMORY',
  'MODULE_THREW',
  'MODULE_TIMEOUT',
] as const;
export const cacheKeys = ['key', 'restore-keys', 'paths', 'policy', 'when'] as const;
export const cacheKeyKeys = ['files', 'prefix'] as const;
export const cachePolicies = ['pull-push', 'pull', 'push'] as const;
export const cacheEnds = ['on_success', 'on_failure', 'always'] as const;
export const limitKeys = ['key', 'max'] as const;
export const hedgeKeys = ['factor'] as const;
export const barrierWords = ['none', 'wave'] as const;
export const concurrencyKeys = ['group', 'cancel-in-progress', 'queue'] as const;
export const queueWords = ['single', 'max'] as const;
export const paramKeys = [
  'type',
  'description',
  'required',
  'default',
  'min',
  'max',
  'enum',
] as const;
export const paramTypes = ['string', 'integer', 'number', 'boolean', 'file', 'files'] as const;
export const osNames = ['linux', 'darwin', 'win32'] as const;
export const archNames = [
  'x64',
  'arm64',
  'arm',
  'ia32',
  'loong64',
  'mips',
  'mipsel',
  'ppc64',
  'riscv64',
  's390x',
] as const;

/** Part of the format, not of this version: the message says so, since "unknown" would be wrong. */
export const laterPipelineKeys: readonly string[] = ['on', 'secrets', 'retention'];
export const laterModuleKeys: readonly string[] = [
  'prefer',
  'affinity',
  'volumes',
  'verify',
  'secrets',
];
export const laterRequiresKeys: readonly string[] = ['gpu', 'gpus', 'mount', 'disk'];
export const laterRetryKeys: readonly string[] = ['elsewhere'];
export const laterParamTypes: readonly string[] = ['secret'];

/** Words that people bring along from other tools, with what says the same here; for some that a later version brings, what does most of it now. */
export const foreignPipelineKeys: Readonly<Record<string, string>> = {
  shell: 'write `defaults: { run: { shell: NAME } }`',
  'working-directory': 'write `defaults: { run: { working-directory: PATH } }`',
  strategy: 'modules of one run at a time are limited by `max-parallel: N`',
  parallel: 'use `max-parallel`',
  permissions: 'modules run with the rights of the node; remove it',
  'run-name': 'use `name`',
  stages: 'order follows from `needs`',
  steps: 'each step becomes a module, or several commands in one `run`',
  tasks: 'use `modules`',
  services: 'write it into the module that needs them',
  cache: 'write it into the modules that use it',
  checkpoint: 'write it into the module that keeps one',
  version: 'the format has no version key; remove it',
  workflow_dispatch: 'use `params`',
};
export const foreignModuleKeys: Readonly<Record<string, string>> = {
  concurrency:
    'it belongs to the pipeline, for whole runs; one module at a time, over all runs, is `mutex: NAME`',
  barrier: 'it belongs to the pipeline',
  defaults: 'write `shell` and `working-directory` into the module itself',
  env_file: 'use `env-file`',
  dotenv: 'use `env-file`',
  lock: 'use `mutex`',
  locks: 'use `mutex`',
  limits: 'use `limit`',
  semaphore: 'use `limit`',
  resource_group: 'use `mutex`',
  'runs-on': 'use `requires` with `os` or `labels`',
  steps: 'write the commands into one `run`, or make each step a module',
  container: 'start the container in `run`',
  image: 'start the container in `run`',
  permissions: 'modules run with the rights of the node; remove it',
  script: 'use `run`',
  command: 'use `run`',
  cmd: 'use `run`',
  matrix: 'write `strategy: { matrix: … }`',
  depends_on: 'use `needs`',
  dependencies: 'use `needs`',
  retries: 'use `retry`',
  tags: 'use `requires` with `labels`',
};
/** Of a cache, as GitHub's action and GitLab have them. */
export const foreignCacheKeys: Readonly<Record<string, string>> = {
  path: 'use `paths`',
  fallback_keys: 'use `restore-keys`: what other keys begin with',
  untracked: 'name the folders in `paths`',
  unprotect: 'all runs of a cluster share their caches; remove it',
  enableCrossOsArchive: 'a cache is found on the same system only; remove it',
  'fail-on-cache-miss': 'test the variable `SKEIN_CACHE_HIT` in the command',
  'lookup-only': 'test the variable `SKEIN_CACHE_HIT` in the command',
  'save-always': 'use `when: always`',
};
