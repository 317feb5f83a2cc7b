/** Collects what the chosen packages take along: their dependencies, and every file that they import. */
import path from 'node:path';
import { getOrCreate } from '../../../../core/lib/collections/get-or-create.ts';
import type { Import } from './import-graph.ts';
import { ancestorsOf, dependenciesOf, packageOnPath, type Package } from './installed.ts';
import type { NodeImport } from './node-imports.ts';
import type { Survey } from './survey.ts';

export interface SentFiles {
  readonly roots: readonly Package[];
  /** The directory of each sent package, with the packages that it declares or imports. */
  readonly packages: ReadonlyMap<string, readonly Package[]>;
  /** The files that Node.js is known to load. Some may lie outside all packages. */
  readonly modules: ReadonlySet<string>;
  /** The imports of those files. */
  readonly imports: readonly NodeImport[];
  /** The function's file, if one of those files imports it. It is never sent. */
  readonly importedEntryPoint: string | undefined;
  /** Returns the directory of the sent package that a path belongs to. */
  readonly ownerOf: (file: string) => string | undefined;
}

/** @param entries The imports by which bundled code loads sent files, as Node.js resolves them. */
export async function sentFilesOf(
  roots: readonly Package[],
  entries: readonly Import[],
  survey: Survey,
): Promise<SentFiles> {
  const starts = entries.map(({ target }) => target);
  const imports = await survey.node.reachedFrom(starts);
  const modules = new Set([...starts, ...imports.flatMap(({ found }) => found?.target ?? [])]);
  const { entryPoint } = survey.graph;
  const importedEntryPoint = modules.delete(entryPoint) ? entryPoint : undefined;

  const packages = new Map<string, Package[]>();
  const bundlerImports = importsByPackage(survey);
  const add = (first: string): void => {
    const pending = [first];
    for (const directory of pending) {
      if (packages.has(directory)) continue;
      const used = [...dependenciesOf(directory), ...(bundlerImports.get(directory) ?? [])];
      packages.set(directory, used.map(packageOf));
      pending.push(...used.map((each) => each.directory));
    }
  };
  const ownerOf = (file: string): string | undefined => {
    const owner = ancestorsOf(file).find((each) => packages.has(each));
    const isInDependency =
      owner !== undefined && file.startsWith(path.join(owner, 'node_modules', path.sep));
    return isInDependency ? undefined : owner;
  };
  const imported = imports.flatMap(({ found }) => found?.package ?? []);
  for (const { directory } of [...roots, ...imported]) add(directory);
  // A relative path may lead into a package that nothing names.
  for (const file of modules) {
    const around = ownerOf(file) === undefined ? packageOnPath(file) : undefined;
    if (around !== undefined) add(around.directory);
  }
  for (const { importer, found } of imports)
    if (found?.package !== undefined) packages.get(ownerOf(importer) ?? '')?.push(found.package);
  return { roots, packages, modules, imports, importedEntryPoint, ownerOf };
}

function packageOf({ name, directory }: Package): Package {
  return { name, directory };
}

/** The bundler's imports reveal undeclared dependencies, also of files that nothing here reaches. */
function importsByPackage({ imports }: Survey): Map<string | undefined, Package[]> {
  const directories = new Set(imports.map(({ directory }) => directory));
  const owners = new Map<string, string | undefined>();
  return Map.groupBy(imports, ({ importer }) =>
    getOrCreate(owners, importer, () =>
      ancestorsOf(importer).find((each) => directories.has(each)),
    ),
  );
}
