/** Popular actions whose effect is known: they can be left out, or they run one command. */
import { hasExpression } from '../../../pipeline/expressions/syntax.ts';
import { word } from '../../shell-text.ts';
import { has } from '../../yaml-access.ts';
import type { ActionTranslation } from '../action-use.ts';
import { scriptsOf, type ActionCall } from './action-call.ts';
import { masked } from './paths.ts';
import { requireTool } from './setups.ts';
import { rangeNotation, readRange } from './versions.ts';

const COVERAGE = 'coverage is not uploaded';
const RESULTS = 'test results are not published';
const CHANGES = 'changed files are not detected, so whatever reads its outputs needs attention';

/** What leaving out the action means, and its inputs that cannot change what runs. */
export const omittedActions: Readonly<Record<string, readonly [effect: string, inputs: string]>> = {
  'codecov/codecov-action': [
    COVERAGE,
    'token file files directory flags name verbose env_vars slug use_oidc disable_search working-directory os version plugins report_type',
  ],
  'codecov/test-results-action': [RESULTS, 'token file files directory flags name verbose'],
  'coverallsapp/github-action': [
    COVERAGE,
    'github-token file files path-to-lcov format flag-name parallel parallel-finished carryforward base-path allow-empty',
  ],
  'dorny/paths-filter': [CHANGES, 'filters base ref token list-files predicate-quantifier'],
  'enricomi/publish-unit-test-result-action': [
    RESULTS,
    'files junit_files check_name comment_mode',
  ],
  'github/codeql-action/upload-sarif': ['findings are not uploaded', 'sarif_file category'],
  'jlumbroso/free-disk-space': [
    'nothing is deleted from the node',
    'tool-cache android dotnet haskell large-packages docker-images swap-storage',
  ],
  'julia-actions/cache': [
    'packages are downloaded in every run',
    'cache-name cache-artifacts cache-packages cache-registries cache-compiled token',
  ],
  'julia-actions/julia-processcoverage': ['lcov.info is not written', 'directories'],
  'mikepenz/action-junit-report': [
    RESULTS,
    'report_paths check_name token github_token detailed_summary include_passed annotate_only',
  ],
  'step-security/harden-runner': [
    'network access is not audited',
    'allowed-endpoints disable-telemetry disable-file-monitoring',
  ],
  'styfle/cancel-workflow-action': ['use `concurrency` to cancel earlier runs', 'access_token'],
  'swatinem/rust-cache': [
    'crates are built in every run, unless you add a `cache`',
    'key prefix-key shared-key workspaces save-if cache-on-failure cache-all-crates cache-targets cache-directories',
  ],
  'tj-actions/changed-files': [CHANGES, 'files files_ignore files_yaml separator'],
};

const UPLOAD_GUARD = {
  off: 'false',
  effect: 'makes the job depend on the upload',
  instead: "run the service's uploader in a step, or do without it",
};

/** The inputs with which an omitted action would stop or restrict the job, unless they are `off`. */
const guards: Readonly<Record<string, typeof UPLOAD_GUARD>> = {
  fail_ci_if_error: UPLOAD_GUARD,
  'fail-on-error': UPLOAD_GUARD,
  'egress-policy': {
    off: 'audit',
    effect: 'blocks outgoing connections unless it is `audit`',
    instead: 'run the module on a node whose firewall blocks them',
  },
  'disable-sudo': {
    off: 'false',
    effect: 'takes sudo away from the job',
    instead: 'run the module on a node whose user cannot use sudo',
  },
};

export function translateOmitted(call: ActionCall): ActionTranslation {
  const [effect, inputs] = omittedActions[call.name]!;
  call.mention('uses', 'is left out', effect);
  const defaults: Readonly<Record<string, string>> =
    call.name === 'step-security/harden-runner' ? { 'egress-policy': 'block' } : {};
  for (const [key, guard] of Object.entries(guards)) {
    const values = call.values(key, call.text(key) ?? defaults[key] ?? guard.off);
    if (!values?.every((value) => value.toLowerCase() === guard.off))
      call.refuse(key, guard.effect, guard.instead);
  }
  if (call.name.endsWith('/julia-processcoverage') && scriptsOf(call.steps).includes('lcov.info'))
    call.refuse('uses', 'writes lcov.info, which a step reads', 'run CoverageTools in a step');
  call.finish(inputs);
  return {};
}

interface Command {
  /** The command. `{NAME}` stands for the words of an input, and `{NAME=TEXT}` gives its default. */
  readonly run: string;
  /** The input that holds the version of the program. */
  readonly version?: string;
  /** The input that holds the working directory. */
  readonly directory?: string;
  readonly ignored?: string;
}

const ruff: Command = { run: 'ruff {args=check} {src=.}', version: 'version' };

export const commandActions: Readonly<Record<string, Command>> = {
  'actions-rs/cargo': { run: 'cargo {command} {args}' },
  'astral-sh/ruff-action': ruff,
  'chartboost/ruff-action': ruff,
  'crate-ci/typos': { run: 'typos {files=.}' },
  'golangci/golangci-lint-action': {
    run: 'golangci-lint run {args}',
    version: 'version',
    directory: 'working-directory',
    ignored: 'github-token skip-cache skip-save-cache skip-pkg-cache skip-build-cache install-mode',
  },
  'julia-actions/julia-buildpkg': {
    run: "julia --project=@. -e 'import Pkg; Pkg.build(verbose=true)'",
  },
  'julia-actions/julia-runtest': {
    run: `julia --depwarn=yes --project=@. -e 'import Pkg; Pkg.test(coverage=true, julia_args=["--check-bounds=yes"])'`,
  },
  'pre-commit/action': { run: 'pre-commit run --show-diff-on-failure {extra_args=--all-files}' },
  'psf/black': { run: 'black {options=--check --diff} {src=.}', version: 'version' },
  'pypa/cibuildwheel': { run: 'cibuildwheel {package-dir=.} --output-dir {output-dir=wheelhouse}' },
  'ramsey/composer-install': {
    run: 'composer install --no-interaction --no-progress {composer-options}',
    directory: 'working-directory',
  },
};

export function translateCommand(call: ActionCall, command: Command): ActionTranslation {
  const tool = command.run.split(' ')[0]!;
  const version = command.version === undefined ? undefined : call.text(command.version);
  requireTool(
    call,
    tool,
    version && readRange(call, rangeNotation(tool), command.version!, version),
  );
  const run = command.run.replaceAll(
    / \{([\w-]+)(?:=([^}]*))?\}/g,
    (_whole, key: string, usual = '') => ` ${argumentsOf(call, key) ?? usual}`.trimEnd(),
  );
  const directory = command.directory === undefined ? undefined : call.text(command.directory);
  call.finish(command.ignored);
  const place = directory && { workingDirectory: call.template(command.directory!, directory) };
  return { commands: [{ run, ...place }] };
}

/** Returns an input as shell words. An action splits it at spaces, but expands nothing. */
function argumentsOf(call: ActionCall, key: string): string | undefined {
  const text = call.resolved(key);
  if (text === undefined) return undefined;
  if ((call.values(key, text) ?? [masked(text, '')]).some((value) => /["'\\*?[]/.test(value)))
    call.refuse(key, 'has quotes or wildcards', 'check the quoting of the command');
  return call
    .template(key, text)
    .split(/(\$\{\{.*?\}\})/s)
    .map((part) =>
      hasExpression(part) ? part : part.replaceAll(/\S+/g, word).replaceAll(/\s+/g, ' '),
    )
    .join('');
}

/** Translates an action that installs the programs that its input `tool` or its tag names. */
export function translateInstall(call: ActionCall): ActionTranslation {
  const isNamedByRef = call.major === undefined && !/^(?:main|master|[\da-f]{40})$/.test(call.ref);
  const list = call.resolved('tool') ?? (isNamedByRef ? call.ref : '');
  for (const entry of list.split(/[\s,]+/)) {
    const [name = '', version = ''] = entry.replace(/^nextest\b/, 'cargo-$&').split('@');
    if (!/^[a-z][\w-]{0,38}$/.test(name))
      call.refuse('tool', 'does not name a program', 'add it to `requires.tools`');
    else requireTool(call, name, readRange(call, rangeNotation(name), 'tool', version));
  }
  call.finish('checksum fallback');
  return {};
}

/** Translates `re-actors/alls-green`, which fails unless all dependencies have succeeded. */
export function translateAllGreen(call: ActionCall): ActionTranslation {
  if (!/^\$\{\{\s*toJSON\(\s*needs\s*\)\s*\}\}$/i.test(call.text('jobs') ?? ''))
    call.refuse('jobs', 'is not `toJSON(needs)`', 'test the results in a step');
  call.finish();
  const { scope, step } = call.use;
  const results = scope.template(step, {}, "${{ join(needs.*.result, ' ') }}") ?? 'unknown';
  const run = `for result in ${results}; do [ "$result" = success ]; done`;
  return { commands: [{ name: 'Check that all jobs succeeded', run }] };
}

/** Translates `supercharge/redis-github-action` into a service on a fixed port. */
export function translateRedis(call: ActionCall): ActionTranslation {
  const { module, job } = call.use;
  const port = call.resolved('redis-port') ?? '6379';
  const image = `${call.text('redis-image') ?? 'redis'}:${call.text('redis-version') ?? 'latest'}`;
  call.finish('redis-remove-container');
  if (!/^[1-9]\d{0,3}$|^[1-5]\d{4}$/.test(port) || has(job.job, 'services'))
    call.refuse('uses', 'has a variable port, or joins other services', 'add it to `services`');
  else {
    call.mention('uses', 'becomes a service', 'it starts before the first step, whatever its `if`');
    const limits = { contexts: ['params', 'matrix', 'needs', 'env'] };
    module.mutexes.add(`port-${port}`);
    module.services.set(`redis-${port}`, {
      container: {
        image: job.template(call.nodeOf('redis-version'), limits, image) ?? 'redis',
        options: `--publish 127.0.0.1:${port}:6379`,
      },
      'container-port': 6379,
    });
  }
  return {};
}
