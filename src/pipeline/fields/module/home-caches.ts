/**
 * Folders in the home of a user in which programs keep what they fetch or make, and the variable that gives each program
 * another one. Modules of several runs share the home of their node, so a cache is put into the work folder only.
 */
const homes: readonly (readonly [path: string, variable: string])[] = [
  ['~/.npm', 'npm_config_cache'],
  ['~/.local/share/pnpm/store', 'npm_config_store_dir'],
  ['~/.pnpm-store', 'npm_config_store_dir'],
  ['~/.cache/yarn', 'YARN_CACHE_FOLDER'],
  ['~/.yarn/berry/cache', 'YARN_CACHE_FOLDER'],
  ['~/.bun/install/cache', 'BUN_INSTALL_CACHE_DIR'],
  ['~/.cargo', 'CARGO_HOME'],
  ['~/.rustup', 'RUSTUP_HOME'],
  ['~/.cache/sccache', 'SCCACHE_DIR'],
  ['~/.ccache', 'CCACHE_DIR'],
  ['~/.cache/ccache', 'CCACHE_DIR'],
  ['~/.cache/pip', 'PIP_CACHE_DIR'],
  ['~/.cache/uv', 'UV_CACHE_DIR'],
  ['~/.cache/pypoetry', 'POETRY_CACHE_DIR'],
  ['~/.cache/pre-commit', 'PRE_COMMIT_HOME'],
  ['~/.cache/huggingface', 'HF_HOME'],
  ['~/.cache/go-build', 'GOCACHE'],
  ['~/go/pkg/mod', 'GOMODCACHE'],
  ['~/.gradle', 'GRADLE_USER_HOME'],
  ['~/.nuget/packages', 'NUGET_PACKAGES'],
  ['~/.composer/cache', 'COMPOSER_CACHE_DIR'],
  ['~/.cache/composer', 'COMPOSER_CACHE_DIR'],
  ['~/.cache/ms-playwright', 'PLAYWRIGHT_BROWSERS_PATH'],
  ['~/.cache/Cypress', 'CYPRESS_CACHE_FOLDER'],
  ['~/.stack', 'STACK_ROOT'],
  ['~/.conan2', 'CONAN_HOME'],
  ['~/.terraform.d/plugin-cache', 'TF_PLUGIN_CACHE_DIR'],
  ['~/.cache', 'XDG_CACHE_HOME'],
];

export interface HomeCache {
  /** Where the command keeps it instead, below the work folder. */
  readonly path: string;
  /** A line for the command: some programs want a whole path. */
  readonly setting: string;
}

/** @returns undefined for a path of which no variable is known. */
export function homeCache(path: string): HomeCache | undefined {
  const found = homes.find(([home]) => path === home || path.startsWith(`${home}/`));
  if (found === undefined) return undefined;
  const [home, variable] = found;
  const folder = `.${home.slice(home.lastIndexOf('/') + 1).replace(/^\./, '')}`;
  return {
    path: folder + path.slice(home.length),
    setting: `export ${variable}="$SKEIN_WORK_DIR/${folder}"`,
  };
}
