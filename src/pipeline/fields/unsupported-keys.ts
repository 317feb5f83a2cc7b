/** Keys that Skein refuses with a specific message: planned ones, and those of other tools. */

/**
 * Keys that are reserved for a later version. They are reported as unavailable and not as unknown.
 */
export const laterPipelineKeys: readonly string[] = ['on', 'secrets', 'retention'];
export const laterModuleKeys: readonly string[] = [
  'prefer',
  'affinity',
  'volumes',
  'verify',
  'secrets',
];

/**
 * Hints for keys from other tools, giving the Skein equivalent. A reserved key can also have a hint
 * here.
 */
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
