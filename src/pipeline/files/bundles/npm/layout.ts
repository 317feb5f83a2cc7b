/**
 * Arranges packages as pnpm does, however they were installed. Each has a numbered directory, in
 * whose `node_modules` symlinks lead to exactly the dependencies that it finds on this machine.
 * Packages that import each other's files by path share a mirrored tree instead.
 */
import { createHash } from 'node:crypto';
import path from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { getOrCreate } from '../../../../core/lib/collections/get-or-create.ts';
import { sizeText } from '../../../../core/text/size.ts';
import { SkeinError } from '../../../../errors.ts';
import { readFileSync } from '../../../disk.ts';
import { NPM_BYTES_MAX, NPM_FILES_MAX } from '../../../limits.ts';
import { isDownloaded, type Package, type PackageFile } from './installed.ts';
import { MirroredTree } from './mirrored-tree.ts';
import type { BundlerLayout, PackageLayout } from './package-layout.ts';
import { FileSelection } from './private/file-selection.ts';
import type { SentFiles } from './sent-files.ts';
import type { Survey } from './survey.ts';

const FILES_PER_TURN = 100;

type Placement = Pick<PackageLayout, 'places' | 'links'>;

/** @throws SkeinError REQUEST_TOO_LARGE, PrivateFilesError, and file-system errors. */
export async function layOut(sent: SentFiles, survey: Survey): Promise<BundlerLayout> {
  const tree = new MirroredTree(sent);
  const { places, links } = placePackages(sent, tree);
  const placeIn = (owner: string | undefined, file: string): string =>
    owner === undefined || tree.packages.has(owner)
      ? tree.placeOf(file)
      : [places.get(owner), ...path.relative(owner, file).split(path.sep)].join('/');

  const files = new Map<string, PackageFile>();
  const hash = createHash('sha256').update(JSON.stringify([...links]));
  let bytes = 0;
  const add = async (name: string, file: PackageFile): Promise<void> => {
    // In the tree, a file may belong to two packages, or be reached through a symlink too.
    if (files.has(name)) return;
    files.set(name, { ...file, name });
    bytes += file.size;
    if (bytes > NPM_BYTES_MAX || files.size + links.size > NPM_FILES_MAX)
      throw tooLarge(sent.roots);
    hash.update(JSON.stringify([name, file.size, file.isExecutable]));
    hash.update(readFileSync(file.source));
    if (files.size % FILES_PER_TURN === 0) await setImmediate();
  };
  const selection = new FileSelection(sent, survey.graph);
  for (const directory of places.keys())
    for await (const file of selection.ofPackage(directory))
      await add(placeIn(directory, path.join(directory, file.name)), file);
  for (const source of tree.looseFiles)
    await add(tree.placeOf(source), await selection.loose(source));
  return {
    places,
    placeOf: (file) => placeIn(sent.ownerOf(file), file),
    files: [...files.values()],
    links,
    digest: hash.digest('hex'),
    warnings: selection.finish(),
  };
}

function placePackages(sent: SentFiles, tree: MirroredTree): Placement {
  const places = new Map<string, string>();
  const links = new Map<string, string>();
  const link = (from: string, packages: readonly Package[]): void => {
    for (const { name, directory } of packages.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
      // Node.js runs TypeScript only outside `node_modules`.
      const parent = isDownloaded(directory) ? 'node_modules' : 'workspace';
      const place = getOrCreate(places, directory, () => `${places.size}/${parent}/${name}`);
      // In the tree, a package may already be where its importer looks for it.
      if (place !== `${from}/${name}`) links.set(`${from}/${name}`, place);
    }
  };
  for (const directory of tree.packages) places.set(directory, tree.placeOf(directory));
  for (const [symlink, target] of tree.symlinks) {
    // A node cannot make a symlink to the directory that holds it, except by way of another.
    const step = target === path.dirname(symlink) ? `links/${links.size}` : undefined;
    if (step !== undefined) links.set(step, tree.placeOf(target));
    links.set(tree.positionOf(symlink), step ?? tree.placeOf(target));
  }
  link('node_modules', sent.roots);
  for (const { importer, found } of sent.imports)
    if (found?.package !== undefined && tree.looseFiles.has(importer))
      link(`${tree.placeOf(path.dirname(importer))}/node_modules`, [found.package]);
  for (const [directory, place] of places) {
    const used = sent.packages.get(directory)!;
    if (tree.packages.has(directory)) {
      link(`${place}/node_modules`, used);
      continue;
    }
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
