/** Finds out, without running it, whether code that works in a bundle also works as files. */
import { readFileSync } from '../../../disk.ts';
import { importKey, type Import } from './import-graph.ts';
import { isDownloaded, isScript, isTypeScript } from './installed.ts';
import type { NodeImport } from './node-imports.ts';
import { probeLinking } from './probe.ts';
import type { Survey, Suspect } from './survey.ts';

/** Whether a package that may not need its files can be loaded from them without risk. */
export async function worksAsFiles(suspect: Suspect, survey: Survey): Promise<boolean> {
  const { name, reason, imports } = suspect;
  const entries = await survey.node.resolve(imports);
  // Not every version of Node.js runs TypeScript.
  if (entries.some(({ target }) => isTypeScript(target))) return false;
  // A file that is imported by its path may be a script, so no probe has run it.
  if (reason === 'own-files-by-path' && !(await linksInNode(name, entries))) return false;
  return !(await needsBundler(name, entries, survey));
}

/**
 * Whether Node.js can load the files of these imports, short of running them.
 * @param name The package that an error names.
 */
export async function linksInNode(name: string, entries: readonly Import[]): Promise<boolean> {
  // The bundler also has loaders for text and style sheets.
  const isModule = (file: string): boolean => isScript(file) || /\.(?:json|node|wasm)$/.test(file);
  if (!entries.every(({ target }) => isModule(target))) return false;
  const linked = entries
    .filter(({ target, isEsModule }) => isScript(target) && (isEsModule || isTypeScript(target)))
    .map(({ target }) => target);
  return probeLinking(name, [...new Set(linked)]);
}

/**
 * Whether the user's own code behind these imports relies on the bundler, perhaps only once it is
 * called. Downloaded packages are written for Node.js, so only their probes count.
 */
export async function needsBundler(
  name: string,
  entries: readonly Import[],
  survey: Survey,
): Promise<boolean> {
  const reached = await survey.node.reachedFrom(entries.map(({ target }) => target));
  const later: Import[] = [];
  for (const each of reached.filter(({ importer }) => !isDownloaded(importer))) {
    if (lacksRequire(each, survey)) return true;
    const bundled = survey.graph
      .importsOf(each.importer)
      .find((other) => importKey(other) === importKey(each));
    if (bundled === undefined) continue;
    if (each.found === undefined || each.found.target === survey.graph.entryPoint) return true;
    if (each.kind !== 'import-statement') later.push({ ...bundled, target: each.found.target });
  }
  return !(await linksInNode(name, later));
}

/** In a bundle, an ES module has a `require` without asking for one. */
function lacksRequire({ importer, kind }: NodeImport, { graph }: Survey): boolean {
  const isMixed = kind === 'require-call' && graph.formatOf(importer) === 'esm';
  return isMixed && !/\btypeof require\b|\bcreateRequire\b/.test(readFileSync(importer, 'utf8'));
}
