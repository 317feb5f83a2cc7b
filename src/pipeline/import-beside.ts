/** Imports generated code as if it were a file in the user's directory, which may be read-only. */
import { randomUUID } from 'node:crypto';
import Module from 'node:module';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { importModule } from './import-module.ts';

/** A package such as pino resolves its plugins from the file that calls it. */
export async function importBeside(file: string, source: string): Promise<unknown> {
  const own = pathToFileURL(path.join(path.dirname(file), `.skein-${randomUUID()}.mjs`)).href;
  const hooks = Module.registerHooks({
    resolve: (specifier, context, next) =>
      specifier === own ? { url: own, shortCircuit: true } : next(specifier, context),
    load(url, context, next) {
      if (url !== own) return next(url, context);
      // While there are hooks, Node.js loads CommonJS packages in another way.
      hooks.deregister();
      return { format: 'module', source, shortCircuit: true };
    },
  });
  try {
    return await importModule(own);
  } finally {
    hooks.deregister();
  }
}
