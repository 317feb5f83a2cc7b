/**
 * Loads the generated file on its first use. The build copies it beside its own files, and no
 * bundler can follow this call, so neither a node with current data nor a browser ever reads it.
 */
export function loadFrozenReducer(): unknown {
  const require = process.getBuiltinModule('node:module').createRequire(import.meta.url);
  return require('./reducer-0.7.0.cjs');
}
