/**
 * Unsupported keys that get a specific error message: keys reserved for later versions, and keys
 * from other CI systems.
 */

/**
 * Keys that are reserved for a later version. They are reported as unavailable and not as unknown.
 */
export const reservedPipelineKeys: readonly string[] = ['secrets'];
export const reservedModuleKeys: readonly string[] = ['prefer', 'volumes', 'verify'];

const CPU_HINT = 'write `requires: { cpu: N }`, and read the count as $SKEIN_CPUS';
const MEMORY_HINT = 'write `requires: { memory: 8GiB }`';
const CONDA_HINT =
  'use `packages` on the module, with a list of conda packages or the path of an environment.yml';

export const TABLE_MATRIX_HINT =
  'to run each row or file with each combination, put the `foreach` in another pipeline file, include that with `uses` and this matrix, and pass the parameter in `with`';
export const FILE_PAIRS_HINT =
  'for files that belong together, such as pairs of reads, use `foreach` over a parameter of `type: table` that has a `file` column for each';

/**
 * Hints for keys from other tools, giving the Skein equivalent. A reserved key can also have a hint
 * here.
 */
export const foreignPipelineKeys: Readonly<Record<string, string>> = {
  secrets: 'secrets need no declaration; read one with ${{ secrets.NAME }}',
  shell: 'write `defaults: { run: { shell: NAME } }`',
  'working-directory': 'write `defaults: { run: { working-directory: PATH } }`',
  strategy: 'to limit how many modules of a run execute at once, use `max-parallel: N`',
  parallel: 'use `max-parallel`',
  permissions: 'modules run with the permissions of the node; remove it',
  'run-name': 'use `name`',
  stages: 'use `needs` to order modules',
  steps: 'set it on a module, as in `modules: { build: { steps: … } }`',
  tasks: 'use `modules`',
  services: 'set it on the module that needs the services',
  cache: 'set it on the modules that use the cache',
  checkpoint: 'set it on the module that saves the checkpoint',
  version: 'the format has no version key; remove it',
  conda: 'write `defaults: { packages: … }`',
  workflow_dispatch: 'use `params`',
};
export const foreignModuleKeys: Readonly<Record<string, string>> = {
  concurrency:
    'set it on the pipeline to limit whole runs, or use `mutex: NAME` to run one module at a time across all runs',
  barrier: 'set it on the pipeline',
  'independent-rows': 'set it on the pipeline',
  defaults: 'set `shell` and `working-directory` directly on the module',
  env_file: 'use `env-file`',
  dotenv: 'use `env-file`',
  lock: 'use `mutex`',
  locks: 'use `mutex`',
  limits: 'use `limit`',
  semaphore: 'use `limit`',
  resource_group: 'use `mutex`',
  'runs-on': 'use `requires` with `os`, `labels` or `node`',
  environment:
    'use `env` for variables; to protect a deployment, make it need a module with `wait: approval`, and give it a `mutex`',
  image: 'use `container`',
  permissions: 'modules run with the permissions of the node; remove it',
  script: 'use `run`',
  command: 'use `run`',
  cmd: 'use `run`',
  matrix: 'write `strategy: { matrix: … }`',
  depends_on: 'use `needs`',
  dependencies: 'use `needs`',
  retries: 'use `retry`',
  tags: 'use `requires` with `labels`',
  threads: CPU_HINT,
  cpus: CPU_HINT,
  cpu: CPU_HINT,
  cores: CPU_HINT,
  memory: MEMORY_HINT,
  mem_mb: MEMORY_HINT,
  resources: 'use `requires`',
  conda: CONDA_HINT,
  publishDir: 'use `publish` for a directory on a share, or `skein run --out DIR` for a local one',
  groupTuple: 'use `group-by`',
};
export const foreignRequiresKeys: Readonly<Record<string, string>> = {
  threads: CPU_HINT,
  cores: CPU_HINT,
  mem_mb: MEMORY_HINT,
  conda: CONDA_HINT,
};
export const foreignDefaultsKeys: Readonly<Record<string, string>> = {
  cache: 'set `cache: true` on each module whose result may be reused',
  conda: 'use `packages`',
  threads: 'set `requires: { cpu: N }` on each module',
  ...Object.fromEntries(
    ['requires', 'retry', 'timeout', 'container', 'publish'].map((key) => [
      key,
      'set it on each module',
    ]),
  ),
};

const actionHints: readonly (readonly [RegExp, string])[] = [
  [/^actions\/checkout(?:@|$)/, 'set `source: .` on the module'],
  [/^actions\/upload-artifact(?:@|$)/, "list the files in the module's `outputs`"],
  [/^actions\/download-artifact(?:@|$)/, "list the artifacts in the module's `inputs`"],
  [/^actions\/cache(?:[@/]|$)/, 'set `cache` with `key` and `paths` on the module'],
  [/^actions\/setup-/, "list the tool in the module's `packages`, or in `requires` with `tools`"],
  [/^\w[\w-]*\/[^@]+@/, 'write the commands in `run`'],
];

/** Returns the equivalent of an action of GitHub Actions, or undefined if `uses` names none. */
export function actionHint(uses: unknown): string | undefined {
  const found =
    typeof uses === 'string' ? actionHints.find(([name]) => name.test(uses)) : undefined;
  return (
    found &&
    `Skein does not run actions: ${found[1]}, or convert the workflow with \`skein pipeline import\``
  );
}
