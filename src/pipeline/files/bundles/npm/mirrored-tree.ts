/**
 * Finds the sent files that depend on each other's position, because one imports another by a path
 * that leaves its package or passes through a symlink. They are arranged as on this machine.
 */
import path from 'node:path';
import { existsSync, realpathSync } from '../../../disk.ts';
import { isWithin } from '../../links.ts';
import { splitClimb } from '../../source/ignore-rules.ts';
import { isRelative } from './import-graph.ts';
import { ancestorsOf, scopeOf } from './installed.ts';
import type { SentFiles } from './sent-files.ts';

/** The directory of the layout that holds the tree. */
const TREE = 'tree';

export class MirroredTree {
  /** The directories of the packages in the tree. */
  readonly packages = new Set<string>();
  /** The sent files that belong to no sent package. */
  readonly looseFiles = new Set<string>();
  /** The real target of each symlink that an import passes through. */
  readonly symlinks = new Map<string, string>();
  /** The nearest directory that contains all of these. */
  #top: string | undefined;
  readonly #sent: SentFiles;

  constructor(sent: SentFiles) {
    this.#sent = sent;
    for (const file of sent.modules) if (sent.ownerOf(file) === undefined) this.#addLoose(file);
    for (const { importer, specifier, found } of sent.imports) {
      if (found === undefined || !sent.modules.has(found.target)) continue;
      if (found.route !== found.target) this.#addSymlinks(found.route);
      if (found.package !== undefined) continue;
      const climb = isRelative(specifier) ? splitClimb(specifier).climb : '';
      const highest = path.resolve(importer, '..', climb);
      const owner = sent.ownerOf(importer);
      const staysInside =
        owner !== undefined && isWithin(owner, highest) && sent.ownerOf(found.target) === owner;
      if (staysInside) continue;
      this.#widen(highest);
      this.#addPath(importer);
      this.#addPath(found.target);
      // The package.json of an imported directory names its main file.
      const manifest = path.resolve(importer, '..', specifier, 'package.json');
      if (isRelative(specifier) && existsSync(manifest)) this.#addFile(manifest);
    }
    // A package that contains a part of the tree cannot be a symlink in it.
    for (const directory of this.packages)
      for (const above of ancestorsOf(directory))
        if (sent.packages.has(above)) this.#addPath(above);
  }

  /** Returns the path in the layout of a path on this machine. */
  placeOf(file: string): string {
    const link = ancestorsOf(file).findLast((each) => this.symlinks.has(each));
    if (link === undefined) return this.positionOf(file);
    return this.placeOf(path.join(this.symlinks.get(link)!, path.relative(link, file)));
  }

  /** Like `placeOf`, but does not follow symlinks. */
  positionOf(file: string): string {
    return path.join(TREE, path.relative(this.#top!, file)).replaceAll(path.sep, '/');
  }

  /** A file outside all packages comes with the package.json that gives its `type` and `imports`. */
  #addLoose(file: string): void {
    this.#addFile(file);
    const scope = file.endsWith('.json') ? undefined : scopeOf(file);
    if (scope !== undefined) this.#addFile(path.join(scope, 'package.json'));
  }

  #addFile(file: string): void {
    const real = path.join(realpathSync(path.dirname(file)), path.basename(file));
    if (this.#sent.ownerOf(real) === undefined) this.looseFiles.add(real);
    this.#addPath(real);
  }

  #addSymlinks(route: string): void {
    let real = path.parse(route).root;
    for (const name of path.relative(real, route).split(path.sep)) {
      const entry = path.join(real, name);
      real = realpathSync(entry);
      if (real === entry) continue;
      this.symlinks.set(entry, real);
      this.#addPath(entry);
      this.#addPath(real);
    }
  }

  #addPath(place: string): void {
    const owner = this.#sent.ownerOf(place);
    if (owner !== undefined) this.packages.add(owner);
    this.#widen(path.dirname(owner ?? place));
  }

  #widen(directory: string): void {
    const top = this.#top ?? directory;
    this.#top = ancestorsOf(top).find((each) => isWithin(each, directory)) ?? top;
  }
}
