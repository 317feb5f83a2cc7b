/**
 * Translates setup actions such as `actions/setup-node` into `requires.tools`, so that the module
 * runs only on a node that has the tool in the requested version, or into `packages`.
 */
import { CACHES_PER_MODULE_MAX } from '../../../core/cell/spec/limits.ts';
import { literal } from '../../../pipeline/expressions/renaming.ts';
import { hasExpression } from '../../../pipeline/expressions/syntax.ts';
import { harmless, info, unless, type Hints } from '../../notes.ts';
import { has, peek } from '../../yaml-access.ts';
import type { ActionCommand, ActionTranslation } from '../action-use.ts';
import { scriptsOf, type ActionCall } from './action-call.ts';
import { addCache, checksOut } from './caches.ts';
import { packageNotation } from './packages.ts';
import { shellWord } from './paths.ts';
import { rangeNotation, rangeOf, readRange, versionInFile, type Notation } from './versions.ts';

interface Setup {
  readonly tool: string;
  /** The input that holds the version. The same name with `-file` names a file that holds it. */
  readonly version?: string;
  /** The file that the action reads if it is given no version. */
  readonly file?: string;
  /** The inputs that cannot change what runs, separated by spaces. */
  readonly ignored?: string;
  /** The inputs that name further software, without which a command fails. */
  readonly extras?: string;
  /** Translates what the action does besides installing the tool. */
  readonly commands?: (call: ActionCall) => ActionCommand[];
}

const gradle: Setup = {
  tool: 'java',
  ignored: 'cache-disabled cache-read-only cache-encryption-key cache-cleanup add-job-summary',
};
const rust: Setup = {
  tool: 'cargo',
  version: 'toolchain',
  ignored: 'profile override default',
  extras: 'components target targets',
};

export const setups: Readonly<Record<string, Setup>> = {
  'actions/setup-node': {
    tool: 'node',
    version: 'node-version',
    ignored: 'always-auth package-manager-cache',
    commands: (call) => [...npmRegistry(call), ...packageCache(call)],
  },
  'actions/setup-python': {
    tool: 'python3',
    version: 'python-version',
    file: '.python-version',
    ignored: 'allow-prereleases',
    commands: packageCache,
  },
  'actions/setup-go': { tool: 'go', version: 'go-version', commands: packageCache },
  'actions/setup-java': {
    tool: 'java',
    version: 'java-version',
    extras: 'distribution java-package',
    commands: packageCache,
  },
  'actions/setup-dotnet': { tool: 'dotnet', version: 'dotnet-version', ignored: 'cache' },
  'actions-rs/toolchain': rust,
  'dtolnay/rust-toolchain': rust,
  'astral-sh/setup-uv': {
    tool: 'uv',
    version: 'version',
    ignored: 'enable-cache cache-dependency-glob cache-suffix prune-cache',
    commands: (call) => setVariable(call, 'UV_PYTHON', 'python-version'),
  },
  'azure/setup-helm': { tool: 'helm', version: 'version' },
  'azure/setup-kubectl': { tool: 'kubectl', version: 'version' },
  'denoland/setup-deno': { tool: 'deno', version: 'deno-version', ignored: 'cache' },
  'docker/setup-buildx-action': { tool: 'docker' },
  'docker/setup-qemu-action': { tool: 'docker', extras: 'platforms' },
  'extractions/setup-just': { tool: 'just', version: 'just-version' },
  'gradle/actions/setup-gradle': gradle,
  'gradle/gradle-build-action': gradle,
  'graalvm/setup-graalvm': {
    tool: 'java',
    version: 'java-version',
    ignored: 'native-image-job-reports native-image-pr-reports',
    extras: 'distribution components',
    commands: (call) => {
      requireTool(call, 'native-image');
      return packageCache(call);
    },
  },
  'hashicorp/setup-terraform': {
    tool: 'terraform',
    version: 'terraform_version',
    ignored: 'terraform_wrapper',
  },
  'hendrikmuhs/ccache-action': { tool: 'ccache', ignored: 'key restore-keys max-size save' },
  'hynek/setup-cached-uv': { tool: 'uv', ignored: 'cache-suffix cache-dependency-path' },
  'julia-actions/setup-julia': { tool: 'julia', version: 'version', ignored: 'show-versioninfo' },
  'mozilla-actions/sccache-action': { tool: 'sccache', version: 'version' },
  'oven-sh/setup-bun': { tool: 'bun', version: 'bun-version', ignored: 'no-cache' },
  'pnpm/action-setup': {
    tool: 'pnpm',
    version: 'version',
    commands: (call) => (call.flag('run_install') ? [{ run: 'pnpm recursive install' }] : []),
  },
  'ruby/setup-ruby': {
    tool: 'ruby',
    version: 'ruby-version',
    file: '.ruby-version',
    ignored: 'cache-version',
    extras: 'bundler rubygems',
    commands: bundleInstall,
  },
  'seanmiddleditch/gha-setup-ninja': { tool: 'ninja', version: 'version' },
  'shivammathur/setup-php': {
    tool: 'php',
    version: 'php-version',
    extras: 'extensions tools coverage',
    commands: phpSettings,
  },
  'subosito/flutter-action': { tool: 'flutter', version: 'flutter-version', ignored: 'cache' },
};

export function translateSetup(call: ActionCall, setup: Setup): ActionTranslation {
  const { tool, ignored = '', extras = '' } = setup;
  // Gradle's action installs no Java, and the packages lack GraalVM and Rust's other targets.
  const isSpecial =
    /^(?:gradle|graalvm)\//.test(call.name) ||
    ['target', 'targets'].some((key) => has(peek(call.use.step, 'with'), key));
  const offered = isSpecial ? undefined : packageNotation(tool);
  const notation = (call.workflow.usesPackages && offered) || rangeNotation(tool);
  const toolchain = setup === rust ? rustToolchain(call, notation) : undefined;
  const commands = [...(toolchain?.commands ?? []), ...(setup.commands?.(call) ?? [])];
  const range = toolchain?.range ?? rangeFor(call, setup, notation);
  const isPackage = notation === offered && range !== '*';
  requireTool(call, tool, range, isPackage ? 'packages' : 'tools');
  if (offered && !isPackage && hasExpression(range))
    call.mention('uses', 'needs a node for each version', 'import with --packages to install them');
  if (isPackage && tool === 'python3') requireTool(call, 'pip', 'pip', 'packages');
  if (call.use.condition !== undefined)
    call.mention('uses', 'has a condition', `the module requires ${tool} even if it is false`);
  // The action also provides `python`, which on a node may be another version or missing.
  if (!isPackage && tool === 'python3' && /(?<![\w./-])python\s/.test(scriptsOf(call.steps)))
    requireTool(call, 'python', range);
  const advice = isPackage ? "conda-forge's build is used" : 'install it on the nodes';
  const hints: Hints = {
    ...Object.fromEntries(extras.split(' ').map((key) => [key, info(advice)])),
    architecture: unless(/^x64$/, 'set `requires.arch`'),
    arch: unless(/^x64$/, 'set `requires.arch`'),
    channel: unless(/^stable$/, 'install that channel on the nodes'),
    'cache-dependency-path': harmless,
  };
  call.finish(`token github-token check-latest ${ignored}`, hints);
  return { commands };
}

export function requireTool(
  call: ActionCall,
  tool: string,
  range = '*',
  key: 'tools' | 'packages' = 'tools',
): void {
  const { module, job } = call.use;
  const known = module[key].get(tool) ?? '*';
  if (has(job.job, 'container'))
    call.refuse('uses', `installs ${tool} in a container`, 'use an image that has it');
  else if (known === '*') module[key].set(tool, range);
  else if (range !== '*' && range !== known)
    call.refuse('uses', `selects a second version of ${tool}`, 'use one module for each version');
}

function rangeFor(call: ActionCall, setup: Setup, to: Notation): string {
  const { tool, version: key, file: usual } = setup;
  if (key === undefined) return to.any;
  const written = call.text(key);
  const file = call.resolved(`${key}-file`) ?? (written?.startsWith('.') ? written : undefined);
  if (written !== undefined && written !== file) return readRange(call, to, key, written);
  const directory = tool === 'ruby' ? call.resolved('working-directory') : undefined;
  const name = file ?? usual;
  const path = name === undefined || directory === undefined ? name : `${directory}/${name}`;
  const version = path === undefined ? undefined : versionInFile(call, tool, path);
  if (version === undefined && file === undefined) return to.any;
  const range = version === undefined ? undefined : to.convert(version);
  if (range === undefined)
    call.refuse('uses', `finds no version range in ${path}`, `set it under \`${to.key}\``);
  else call.mention('uses', `reads ${path}`, `its version was copied to \`${to.key}\``);
  return range ?? to.any;
}

/** The branches of `dtolnay/rust-toolchain` that install a nightly with these components. */
const nightlyBranches: Readonly<Record<string, string>> = {
  clippy: 'clippy',
  miri: 'miri,rust-src',
};

/** Channels such as `nightly` have no version range, so rustup selects them. */
function rustToolchain(
  call: ActionCall,
  to: Notation,
): { range: string; commands: ActionCommand[] } {
  const branch = call.name.startsWith('dtolnay/') ? call.ref : 'stable';
  const nightlyComponents = Object.hasOwn(nightlyBranches, branch) && nightlyBranches[branch];
  const isToolchain = /^(?:beta|nightly|stable|1\.[\d.]+)$/.test(branch);
  const named =
    call.text('toolchain') ?? (isToolchain ? branch : nightlyComponents ? 'nightly' : undefined);
  if (named === undefined)
    call.refuse('uses', `names no toolchain in @${branch}`, 'set it under `requires.tools`');
  const written = named ?? 'stable';
  const values = call.values('toolchain', written);
  if (values?.every((value) => rangeOf('cargo', value) !== undefined) === true) {
    if (to.key !== 'packages')
      call.mention(
        'uses',
        'uses the toolchain of the node',
        'a temporary home directory hides ~/.rustup, so start the node with RUSTUP_HOME set',
      );
    return { range: readRange(call, to, 'toolchain', written), commands: [] };
  }
  requireTool(call, 'rustup');
  const toolchain = shellWord(call.template('toolchain', written));
  const options = ['components', 'target', 'targets'].flatMap((key) => {
    const list = call.resolved(key)?.replaceAll(/(?:\s*,\s*|\n)+/g, ',');
    return list === undefined
      ? []
      : [` --${key.replace(/s$/, '')} ${shellWord(call.template(key, list))}`];
  });
  if (nightlyComponents) options.push(` --component ${nightlyComponents}`);
  const run = [
    `rustup toolchain install ${toolchain} --no-self-update${options.join('')}`,
    `echo RUSTUP_TOOLCHAIN=${toolchain} >> "$GITHUB_ENV"`,
  ];
  return { range: '*', commands: [{ name: 'Select the Rust toolchain', run: run.join('\n') }] };
}

function setVariable(call: ActionCall, variable: string, key: string): ActionCommand[] {
  const text = call.text(key);
  if (text === undefined) return [];
  return [{ run: `echo ${variable}=${shellWord(call.template(key, text))} >> "$GITHUB_ENV"` }];
}

function bundleInstall(call: ActionCall): ActionCommand[] {
  const directory = call.text('working-directory');
  if (!call.flag('bundler-cache')) return [];
  const place = directory && { workingDirectory: call.template('working-directory', directory) };
  return [{ run: 'bundle config set --local path vendor/bundle\nbundle install', ...place }];
}

/** Puts `ini-values` in a file that PHP reads after the node's own settings. */
function phpSettings(call: ActionCall): ActionCommand[] {
  const settings = call.resolved('ini-values')?.split(/\s*[,\n]\s*/);
  if (settings === undefined) return [];
  if (!settings.every((setting) => /^[\w.]+ ?= ?[\w./:+-]*$/.test(setting))) {
    call.refuse('ini-values', 'is not a list of plain settings', 'write them to a file in a step');
    return [];
  }
  const run = [
    'mkdir -p "$RUNNER_TEMP/php.d"',
    `printf '%s\\n' ${settings.map((each) => shellWord(each)).join(' ')} >> "$RUNNER_TEMP/php.d/ci.ini"`,
    `separator=$([ "$RUNNER_OS" = Windows ] && echo ';' || echo :)`,
    'echo "PHP_INI_SCAN_DIR=$PHP_INI_SCAN_DIR$separator$RUNNER_TEMP/php.d" >> "$GITHUB_ENV"',
  ];
  return [{ name: 'Configure PHP', run: run.join('\n') }];
}

function npmRegistry(call: ActionCall): ActionCommand[] {
  const url = call.resolved('registry-url')?.replace(/\/?$/, '/');
  if (url === undefined) return [];
  const scope = call.resolved('scope')?.replace(/^@?/, '@').toLowerCase();
  if (
    !/^https?:[\w./:@-]+$/.test(url + (scope ?? '')) ||
    (!scope && url.includes('pkg.github.com'))
  )
    call.refuse('registry-url', 'is not a fixed registry and scope', 'write .npmrc in a step');
  const lines = [
    `${url.replace(/^\w+:/, '')}:_authToken=\${NODE_AUTH_TOKEN}`,
    `${scope === undefined ? '' : `${scope}:`}registry=${url}`,
  ];
  const run = [
    `printf '%s\\n' ${lines.map((line) => shellWord(line)).join(' ')} > "$RUNNER_TEMP/.npmrc"`,
    'echo "NPM_CONFIG_USERCONFIG=$RUNNER_TEMP/.npmrc" >> "$GITHUB_ENV"',
    'echo "NODE_AUTH_TOKEN=${NODE_AUTH_TOKEN:-unset}" >> "$GITHUB_ENV"',
  ];
  return [{ name: 'Select the npm registry', run: run.join('\n') }];
}

/** The files that decide the key, and the download directories, by the value of `cache`. */
const packageCaches: Readonly<Record<string, readonly [files: string, paths: string]>> = {
  npm: ['**/package-lock.json', '~/.npm'],
  pnpm: ['**/pnpm-lock.yaml', '~/.local/share/pnpm/store'],
  yarn: ['**/yarn.lock', '~/.cache/yarn ~/.yarn/berry/cache'],
  pip: ['**/requirements*.txt **/pyproject.toml', '~/.cache/pip'],
  pipenv: ['**/Pipfile.lock', '~/.cache/pipenv'],
  poetry: ['**/poetry.lock', '~/.cache/pypoetry/cache ~/.cache/pypoetry/artifacts'],
  gradle: ['**/*.gradle*', '~/.gradle/caches ~/.gradle/wrapper'],
  maven: ['**/pom.xml', '~/.m2/repository'],
  go: ['**/go.sum', '~/go/pkg/mod ~/.cache/go-build'],
};

function packageCache(call: ActionCall): ActionCommand[] {
  const written = call.resolved('cache')?.toLowerCase() ?? 'false';
  if (written === 'false') return [];
  const name = written === 'true' && call.name.endsWith('-go') ? 'go' : written;
  const given = call.lines('cache-dependency-path');
  const { module, condition } = call.use;
  const isPossible =
    condition === undefined && checksOut(call) && module.caches.length < CACHES_PER_MODULE_MAX;
  if (!Object.hasOwn(packageCaches, name) || given.some(hasExpression) || !isPossible) {
    call.mention('cache', `(${written}) is left out`, 'packages are downloaded in every run');
    return [];
  }
  const [files, paths] = packageCaches[name]!;
  const patterns = (given.length > 0 ? given : files.split(' ')).map(literal).join(', ');
  return addCache(call, { key: `${name}-\${{ hashFiles(${patterns}) }}`, paths: paths.split(' ') });
}
