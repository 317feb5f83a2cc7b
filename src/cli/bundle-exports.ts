/** Evaluates the bundles that the build writes as one script, whose value is a function. */
import { createRequire } from 'node:module';

/** `.build/main.mjs` writes the parameter list. */
type Bundle = (
  module: object,
  require: NodeJS.Require,
  url: string,
  importModule: (url: string) => Promise<unknown>,
  shared: object,
) => void;

/** @param shared The modules that the build has left out of the bundle, by name. */
export function exportsOf(bundle: unknown, url: URL, shared: object = {}): unknown {
  const module = { exports: {} };
  (bundle as Bundle)(module, createRequire(url), url.href, (other) => import(other), shared);
  return module.exports;
}
