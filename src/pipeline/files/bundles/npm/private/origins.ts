/** Finds the user's own packages among those in `node_modules`, where installers copy them. */
import { homedir } from 'node:os';
import path from 'node:path';
import { existsSync } from '../../../../disk.ts';
import { realOf } from '../../../../git/run-git.ts';
import { ancestorsOf, isDownloaded, manifestOf } from '../installed.ts';

/** Matches a version that is a path, such as `file:../mailer`. */
const LOCAL_VERSION = /^(?:file:(?:\/\/(?=\/))?|(?=\.\.?\/|~?\/))(.+)/;
/** Matches the directory in which pnpm keeps a copy, whose name has the path with `+` for `/`. */
const PNPM_COPY = /^(.*)[/\\]node_modules[/\\]\.pnpm[/\\](?:[^/\\]+@)?file\+([^/\\]+)/;
const TARBALL = /\.(?:tgz|tar|tar\.gz)(?:_|$)/;

export class Origins {
  /** The directories that are declared as dependencies, by their package's name. */
  readonly #declared = new Map<unknown, string>();

  /** @param places The manifests in and above these paths may declare local dependencies. */
  constructor(places: Iterable<string>) {
    const projects = new Set(
      [...places].flatMap(ancestorsOf).filter((each) => !isDownloaded(each)),
    );
    for (const project of projects)
      for (const origin of localDependenciesOf(project)) {
        this.#declared.set(manifestOf(origin).name, origin);
        projects.add(origin);
      }
    this.#declared.delete(undefined);
  }

  /** Returns the directory in which the user edits a package, or undefined if it is a published one. */
  of(directory: string): string | undefined {
    if (!isDownloaded(directory)) return directory;
    const declared = this.#declared.get(manifestOf(directory).name);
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

function localDependenciesOf(project: string): string[] {
  const { dependencies, devDependencies, optionalDependencies, overrides, resolutions } =
    manifestOf(project);
  return [dependencies, devDependencies, optionalDependencies, overrides, resolutions]
    .flatMap((versions) => Object.values(versions ?? {}))
    .flatMap((version) => (typeof version === 'string' && LOCAL_VERSION.exec(version)?.[1]) || [])
    .map((written) => path.resolve(project, written.replace(/^~(?=\/)/, homedir())))
    .filter(isPackage)
    .flatMap((origin) => realOf(origin) ?? []);
}
