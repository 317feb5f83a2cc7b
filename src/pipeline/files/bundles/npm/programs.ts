/** Finds the compiled programs and libraries that a package runs without loading an addon. */
import type { ProgramPlatform } from '../../program-platform.ts';
import { dependenciesOf, filesOf, manifestOf, type Package } from './installed.ts';
import { isAddon, platformOfFile, withDependencies } from './native.ts';

/** Most files of a package are of these types, so their headers are not read. */
const TEXT_FILE = /\.(?:[cm]?[jt]sx?|json|map|md|css|html|svg|txt|ya?ml)$/;

interface Program extends ProgramPlatform {
  readonly file: string;
  /** The directory of the package that holds it. */
  readonly directory: string;
}

/** Returns the programs of a package and of all its dependencies. */
function programsOf(root: string): Program[] {
  return withDependencies(root, ['required', 'optional']).flatMap((directory) =>
    [...filesOf(directory)].flatMap(({ name, source: file }) => {
      const platform = TEXT_FILE.test(name) || isAddon(name) ? undefined : platformOfFile(file);
      return platform === undefined ? [] : { ...platform, file, directory };
    }),
  );
}

/**
 * Returns the programs that tie a package to this machine's platform. There are none if it brings
 * programs for several platforms, or if they may be an optional part for this one.
 */
export function tyingPrograms(root: string): string[] {
  const dependencies = dependenciesOf(root);
  const optional = dependencies.filter(({ kind }) => kind === 'optional');
  // The installer has chosen among optional packages, one for each platform.
  const hasAlternatives =
    Object.keys(manifestOf(root).optionalDependencies ?? {}).length > optional.length;
  const isNear = ({ directory }: Program): boolean =>
    directory === root || dependencies.some((each) => each.directory === directory);
  const isOptionalPart = ({ directory }: Program): boolean =>
    !hasAlternatives && optional.some((each) => each.directory === directory);
  const near = programsOf(root).filter(isNear);
  if (!near.every(({ os, archs }) => os === process.platform && archs.includes(process.arch)))
    return [];
  return near.filter((each) => !isOptionalPart(each)).map(({ file }) => file);
}

/**
 * Returns the warning for native code that does not restrict the choice of nodes, if there is any.
 * @param addons The addons that the package may load later.
 */
export function unrestrictedWarnings(
  { name, directory }: Package,
  addons: readonly string[],
): string[] {
  const found = [...programsOf(directory), ...addons.flatMap((file) => platformOfFile(file) ?? [])];
  const platforms = [
    ...new Set(found.flatMap(({ os, archs }) => archs.map((arch) => `${os}/${arch}`))),
  ];
  // Portable packages often bring a helper that they use only on Windows.
  const isHelper = process.platform !== 'win32' && found.every(({ os }) => os === 'win32');
  if (found.length === 0 || isHelper) return [];
  return [
    `${name} has native code for ${platforms.toSorted().join(', ')}, but its functions may run on any node. To keep them on nodes like this machine, add "skein": { "external": ["${name}"] } to package.json`,
  ];
}
