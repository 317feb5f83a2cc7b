/**
 * Keeps the order in which modules run. A bundle's own `import` statements run before all its code,
 * so a sent ES module would overtake `import 'dotenv/config'`. Such a module is required instead.
 */
import { readFileSync } from '../../../disk.ts';
import type { Entry } from './bundled-or-sent.ts';
import { importKey, type Import, type ImportGraph } from './import-graph.ts';
import { isDownloaded, isScript, packageNameOf } from './installed.ts';
import { probeRequiring } from './probe.ts';

/** With this export, `require` returns something other than the module's namespace. */
const REPLACES_NAMESPACE = /\bas\s*["']module\.exports["']/;

/** Matches code that sets environment variables or globals, which a package may read as it loads. */
const CHANGES_GLOBALS =
  /\bdotenv|\bloadEnvFile\b|\bassign\(process\.env\b|\b(?:process\.env|globalThis|global)(?:\.\w+|\[.+?\]) (?:\?\?|\|\|)?= /;

/** What runs before an import. `setup` is an import that is known to have an effect. */
type Before = 'nothing' | 'modules' | 'setup';

/**
 * @param name The package that an error names.
 * @param isKeyed Whether keys cover the linked bundle. Its imports by name then change only if
 * the order is known to matter.
 */
export async function inImportOrder(
  name: string,
  entries: readonly Entry[],
  graph: ImportGraph,
  isKeyed: boolean,
): Promise<Entry[]> {
  const before = whatRunsBefore(entries, graph);
  const overtakes = (entry: Entry): boolean => {
    // The stand-in for a match of a computed path has an `import` statement.
    if (isImportCall(entry)) return entry.isComputed === true;
    if (!isHoisted(entry) || !isScript(entry.target)) return false;
    // An importer that no `import` statement reaches runs later, or never.
    const earlier = before.get(importKey(entry)) ?? 'modules';
    const keepsText = isKeyed && packageNameOf(entry.specifier) !== undefined;
    return keepsText ? earlier === 'setup' : earlier !== 'nothing';
  };
  const overtaking = new Set(entries.filter(overtakes));
  const targets = new Set(Array.from(overtaking, ({ target }) => target));
  // `require` fails on a module that an `import()` is still loading, so a late one allows none.
  const isAnyLate = [...overtaking].some((entry) => !before.has(importKey(entry)));
  for (const entry of entries.filter(isImportCall))
    if (isAnyLate || targets.has(entry.target)) overtaking.add(entry);
  const files = [...new Set(Array.from(overtaking, ({ target }) => target))].filter(
    (file) => !REPLACES_NAMESPACE.test(readFileSync(file, 'utf8')),
  );
  const required = new Set(files);
  if (!(await probeRequiring(name, files)))
    for (const file of files) if (!(await probeRequiring(name, [file]))) required.delete(file);
  const defaults = new Map<string, boolean | undefined>();
  for (const file of required) defaults.set(file, await hasDefaultExport(file));
  return entries.map((entry) => {
    const hasDefault = overtaking.has(entry) ? defaults.get(entry.target) : undefined;
    return hasDefault === undefined ? entry : { ...entry, isRequired: true, hasDefault };
  });
}

/** Returns undefined if the bundler cannot parse the module, which then keeps its `import`. */
async function hasDefaultExport(file: string): Promise<boolean | undefined> {
  const { build } = await import('esbuild');
  const built = await build({
    entryPoints: [file],
    format: 'esm',
    write: false,
    metafile: true,
    logLevel: 'silent',
    tsconfigRaw: {},
  }).catch(() => undefined);
  return (
    built &&
    Object.values(built.metafile.outputs).some(({ exports }) => exports.includes('default'))
  );
}

function isImportCall({ kind, isEsModule, target }: Import): boolean {
  return kind === 'dynamic-import' && isEsModule && isScript(target);
}

function isHoisted({ kind, isEsModule }: Import): boolean {
  return kind === 'import-statement' && isEsModule;
}

function whatRunsBefore(entries: readonly Entry[], graph: ImportGraph): Map<string, Before> {
  const sent = new Map(entries.map((entry) => [importKey(entry), entry]));
  const found = new Map<string, Before>();
  const visited = new Set<string>();
  let before: Before = 'nothing';
  const visit = (file: string): void => {
    visited.add(file);
    for (const each of graph.importsOf(file)) {
      if (each.kind !== 'import-statement' || packageNameOf(each.specifier) === 'skein') continue;
      const entry = sent.get(importKey(each));
      if (entry !== undefined) found.set(importKey(each), before);
      else if (!visited.has(each.target)) visit(each.target);
      if (before === 'setup' || (entry !== undefined && isHoisted(entry))) continue;
      const isSetup = bindsNoNames(each) || changesGlobals(each.target, graph);
      before = isSetup ? 'setup' : 'modules';
    }
  };
  if (entries.some(isHoisted)) visit(graph.entryPoint);
  return found;
}

function changesGlobals(file: string, graph: ImportGraph): boolean {
  return !isDownloaded(file) && CHANGES_GLOBALS.test(graph.codeOf(file));
}

/** Only the user's own imports count, because a package sets up nothing for another. */
function bindsNoNames({ importer, specifier }: Import): boolean {
  if (isDownloaded(importer)) return false;
  const code = readFileSync(importer, 'utf8');
  return [`import '${specifier}'`, `import "${specifier}"`].some((text) => code.includes(text));
}
