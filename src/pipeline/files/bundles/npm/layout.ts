/**
 * Arranges packages as pnpm does, however they were installed. Each has a numbered directory, in
 * whose `node_modules` symlinks lead to exactly the dependencies that it finds on this machine.
 */
import { createHash } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { getOrCreate } from '../../../../core/lib/collections/get-or-create.ts';
import { sizeText } from '../../../../core/text/size.ts';
import { SkeinError } from '../../../../errors.ts';
import { readFileSync } from '../../../disk.ts';
import { NPM_BYTES_MAX, NPM_FILES_MAX } from '../../../limits.ts';
import {
  ancestorsOf,
  dependenciesOf,
  filesOf,
  isDownloaded,
  type PackageFile,
} from './installed.ts';
import type { PackageLayout } from './package-layout.ts';
import type { PackageImport } from './survey.ts';

type Package = Pick<PackageImport, 'name' | 'directory'>;

const FILES_PER_TURN = 100;

/**
 * @param imports These reveal dependencies that a package uses without declaring them.
 * @throws SkeinError REQUEST_TOO_LARGE, and file-system errors.
 */
export async function layOut(
  roots: readonly Package[],
  imports: readonly PackageImport[],
): Promise<PackageLayout> {
  const { places, links } = placePackages(roots, imports);
  const files: PackageFile[] = [];
  const hash = createHash('sha256').update(JSON.stringify([...links]));
  let bytes = 0;
  for (const [directory, place] of places)
    for (const file of filesOf(directory)) {
      const name = `${place}/${file.name}`;
      files.push({ ...file, name });
      bytes += file.size;
      if (bytes > NPM_BYTES_MAX || files.length + links.size > NPM_FILES_MAX) throw tooLarge(roots);
      hash.update(JSON.stringify([name, file.size, file.isExecutable]));
      hash.update(readFileSync(file.source));
      if (files.length % FILES_PER_TURN === 0) await setImmediate();
    }
  return { places, files, links, digest: hash.digest('hex') };
}

/** Places the packages and all their dependencies. */
export function placePackages(
  roots: readonly Package[],
  imports: readonly PackageImport[],
): Pick<PackageLayout, 'places' | 'links'> {
  const directories = new Set(imports.map(({ directory }) => directory));
  const importsOf = Map.groupBy(imports, ({ importer }) =>
    ancestorsOf(importer).find((each) => directories.has(each)),
  );
  const places = new Map<string, string>();
  const links = new Map<string, string>();
  const link = (from: string, packages: readonly Package[]): void => {
    for (const { name, directory } of packages.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
      // Node.js runs TypeScript only outside `node_modules`.
      const parent = isDownloaded(directory) ? 'node_modules' : 'workspace';
      const place = getOrCreate(places, directory, () => `${places.size}/${parent}/${name}`);
      links.set(`${from}/${name}`, place);
    }
  };
  link('node_modules', roots);
  for (const [directory, place] of places) {
    const used = [...dependenciesOf(directory), ...(importsOf.get(directory) ?? [])];
    const beside = `${place.split('/')[0]}/node_modules`;
    // A package may depend on another version of itself.
    const isNamesake = ({ name }: Package): boolean => `${beside}/${name}` === place;
    link(
      beside,
      used.filter((each) => !isNamesake(each)),
    );
    link(
      `${place}/node_modules`,
      used.filter((each) => isNamesake(each) && each.directory !== directory),
    );
  }
  return { places, links };
}

function tooLarge(roots: readonly Package[]): SkeinError {
  const names = roots.map(({ name }) => name).join(', ');
  return new SkeinError(
    'REQUEST_TOO_LARGE',
    `the installed files of ${names} exceed the limit of ${sizeText(NPM_BYTES_MAX)} or ${NPM_FILES_MAX} files. Install them on the nodes, and call a program with \`run\``,
  );
}
