/** Finds the user's own packages among those in `node_modules`, where installers copy them. */
import { homedir } from 'node:os';
import path from 'node:path';
import { existsSync } from '../../../../disk.ts';
import { realOf } from '../../../../git/run-git.ts';
import {
  ancestorsOf,
  isDownloaded,
  manifestOf,
  packageOnPath,
  type Package,
} from '../installed.ts';

/** Matches a version that is a path, such as `file:../mailer`. */
const LOCAL_VERSION = /^(?:file:(?:\/\/(?=\/))?|(?=\.\.?\/|~?\/))(.+)/;
/** Matches the directory in which pnpm keeps a copy, whose name has the path with `+` for `/`. */
const PNPM_COPY = /^(.*)[/\\]node_modules[/\\]\.pnpm[/\\](?:[^/\\]+@)?file\+([^/\\]+)/;
const TARBALL = /\.(?:tgz|tar|tar\.gz)(?:_|$)/;

export class Origins {
  /** The directories that are declared as dependencies, by their package's name or else the dependency's. */
  readonly #declared = new Map<unknown, string>();

  /** @param places The manifests in and above these paths may declare local dependencies. */
  constructor(places: Iterable<string>) {
    const projects = new Set(
      [...places].flatMap(ancestorsOf).filter((each) => !isDownloaded(each)),
    );
    for (const project of projects)
      for (const { name, directory: origin } of localDependenciesOf(project)) {
        this.#declared.set(manifestOf(origin).name ?? name, origin);
        projects.add(origin);
      }
  }

  /** Returns the directory in which the user edits a package, or undefined if it is a published one. */
  of(directory: string): string | undefined {
    if (!isDownloaded(directory)) return directory;
    const installedAs = packageOnPath(path.join(directory, 'package.json'))?.name;
    const declared = this.#declared.get(manifestOf(directory).name ?? installedAs);
    const [, project, encoded] = PNPM_COPY.exec(directory) ?? [];
    if (declared !== undefined || encoded === undefined || TARBALL.test(encoded)) return declared;
    // The name may end with peer dependencies. If pnpm has shortened it, the copy itself must do.
    const origin = [encoded, encoded.split('_')[0]!]
      .map((each) => path.resolve(project!, each.replaceAll('+', '/')))
      .find(isPackage);
    return origin === undefined ? directory : realOf(origin);
  }
}

function isPackage(directory: string): boolean {
  return existsSync(path.join(directory, 'package.json'));
}

function localDependenciesOf(project: string): Package[] {
  const { dependencies, devDependencies, optionalDependencies, overrides, resolutions } =
    manifestOf(project);
  return [dependencies, devDependencies, optionalDependencies, overrides, resolutions]
    .flatMap((versions) => Object.entries(versions ?? {}))
    .flatMap(([name, version]) => {
      const written = typeof version === 'string' ? LOCAL_VERSION.exec(version)?.[1] : undefined;
      if (written === undefined) return [];
      const directory = realOf(path.resolve(project, written.replace(/^~(?=\/)/, homedir())));
      return directory !== undefined && isPackage(directory) ? { name, directory } : [];
    });
}
