/**
 * Activates the environment of a module's `packages`. Modules share it, so what one installs with
 * pip, Poetry, npm or R goes into a layer: a directory of its own that is searched first.
 */
import { delimiter, join } from 'node:path';
import type { JobHead } from '../shared/messages.ts';
import { makeModuleDirectory } from '../workdir/isolation/hand-over.ts';
import type { HookFactory, Variables } from './hook.ts';

export const LAYER_VARIABLE = 'SKEIN_PACKAGES_LAYER';
/** The name of the layer in the directory of an execution or of a pooled process. */
export const LAYER_NAME = 'packages';

/** The node's values of these would bring its own Python packages into the environment. */
const PYTHON_VARIABLES = ['PYTHONPATH', 'PYTHONHOME', 'VIRTUAL_ENV'];

/** A function needs no hook, because its pooled process is activated when it starts. */
export const packagesHook: HookFactory = (head, _id, { init }) =>
  head.environment !== undefined && (head.driver === 'run' || head.driver === 'steps')
    ? {
        beforeStart({ path }) {
          makeModuleDirectory(join(path, LAYER_NAME));
          return Promise.resolve(activation(head, path, init?.env ?? {}));
        },
      }
    : undefined;

/**
 * Returns the variables to add for a process whose layer is in `directory`.
 * The module's `env` takes precedence, but its PATH follows the environment's.
 */
export function activation(
  { environment, env: own = {} }: JobHead & { readonly env?: Variables },
  directory: string,
  inherited: Variables,
): Variables {
  if (environment === undefined) return {};
  const { path = [], variables, hasPython } = environment;
  const layer = join(directory, LAYER_NAME);
  const cleared = PYTHON_VARIABLES.filter((name) => name in inherited).map(
    (name) => [name, ''] as const,
  );
  const added = {
    ...(hasPython === true && { ...Object.fromEntries(cleared), PYTHONUSERBASE: layer }),
    ...variables,
    NPM_CONFIG_PREFIX: layer,
    R_LIBS_USER: layer,
  };
  const rest = own['PATH'] ?? inherited['PATH'];
  return {
    ...Object.fromEntries(Object.entries(added).filter(([name]) => !Object.hasOwn(own, name))),
    [LAYER_VARIABLE]: layer,
    PATH: [join(layer, 'bin'), ...path, ...(rest ? [rest] : [])].join(delimiter),
  };
}
