/**
 * The cache directories that common tools keep in the home directory, with the environment variable
 * that moves each one. Modules of different runs share their node's home directory, so caches are
 * restored only into the working directory.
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
  /** The replacement path, inside the working directory. */
  readonly path: string;
  /**
   * An `export` line that makes the tool use `path` as its cache. It uses an absolute path, because
   * some tools require one.
   */
  readonly setting: string;
}

/**
 * Maps a cache path in the home directory, such as `~/.npm`, to a replacement in the working
 * directory. Returns undefined if the path is not a known tool cache.
 */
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
