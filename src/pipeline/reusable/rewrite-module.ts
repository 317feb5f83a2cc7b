/** A module whose expressions say the same in other names. */
import type { PipelineModule } from '../model.ts';
import { renamed, renamedTemplate, type Rename } from '../expressions/renaming.ts';

/** All texts with expressions, but for files, lists and `requires`, which have forms of their own. */
export function rewrittenModule(module: PipelineModule, rename: Rename): PipelineModule {
  const { action, env, caches, condition, open } = module;
  return {
    ...module,
    action:
      action.type === 'run'
        ? {
            ...action,
            command: renamedTemplate(action.command, rename),
            ...(action.services === undefined
              ? {}
              : {
                  services: action.services.map((service) => ({
                    ...service,
                    run: renamedTemplate(service.run, rename),
                    ready: renamedTemplate(service.ready, rename),
                  })),
                }),
            ...(action.folder === undefined
              ? {}
              : { folder: renamedTemplate(action.folder, rename) }),
          }
        : action,
    env: Object.fromEntries(
      Object.entries(env).map(([name, value]) => [name, renamedTemplate(value, rename)]),
    ),
    caches: caches.map((cache) => ({
      ...cache,
      key: renamedTemplate(cache.key, rename),
      restoreKeys: cache.restoreKeys.map((key) => renamedTemplate(key, rename)),
    })),
    condition: condition === null ? null : renamed(condition, rename),
    ...(open === undefined
      ? {}
      : {
          open: Object.fromEntries(
            Object.entries(open).map(([word, text]) => [word, renamed(text, rename)]),
          ),
        }),
  };
}

/** `matrix.os` is a field of the item. @param alone the list whose values are the items themselves. */
export function matrixAsItem(alone?: string): Rename {
  return (context, [name]) => {
    if (context !== 'matrix') return undefined;
    return { text: 'item', parts: alone !== undefined && name === alone ? 1 : 0 };
  };
}

export function withItemsOfMatrix(
  module: PipelineModule,
  alone: string | undefined,
): PipelineModule {
  return rewrittenModule(module, matrixAsItem(alone));
}
