/**
 * Imports a module by its URL. The build replaces this file in the commands' own files, which get
 * this function from their loader (`src/cli/command-bundle.ts`).
 */
export function importModule(url: string): Promise<unknown> {
  return import(url);
}
