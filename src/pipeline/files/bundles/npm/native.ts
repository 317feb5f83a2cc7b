/** Finds the native code in packages, and says which nodes can load it. */
import { GLIBC_TOOL, MUSL_TOOL, NODE_ABI_TOOL } from '../../../../core/cell/spec/builtin-tools.ts';
import { glibcVersion } from '../../../../process/glibc-version.ts';
import type { NativePlatform } from '../../../../records/npm-packages.ts';
import { readFileSync } from '../../../disk.ts';
import { dependenciesOf, filesOf, type Dependency, type PackageFile } from './installed.ts';

/** The first bytes of ELF, Mach-O and Windows programs, in hex. */
const PROGRAM_START = /^(?:7f454c46|cffaedfe|cafebabe|4d5a)/;
/** The numbers by which an ELF file names its architecture, and the place of that number. */
const ELF_MACHINES: Readonly<Record<string, number>> = { x64: 62, arm64: 183, arm: 40 };
const ELF_MACHINE_OFFSET = 18;

/** Returns the addons, libraries and programs of a package and of these kinds of its dependencies. */
export function nativeFiles(directory: string, kinds: readonly Dependency['kind'][]): string[] {
  const packages = new Set([directory]);
  for (const each of packages)
    for (const next of dependenciesOf(each))
      if (kinds.includes(next.kind)) packages.add(next.directory);
  return [...packages].flatMap((each) =>
    [...filesOf(each)].filter(isNative).map(({ source }) => source),
  );
}

function isNative({ name, source, isExecutable }: PackageFile): boolean {
  if (/\.(?:node|dylib|so(?:\.\d+)*)$/.test(name)) return true;
  // Portable packages often bring a helper that they use only on Windows.
  if (/\.(?:exe|dll)$/.test(name)) return process.platform === 'win32';
  return isExecutable && PROGRAM_START.test(readFileSync(source).toString('hex', 0, 4));
}

export function isAddon(file: string): boolean {
  return file.endsWith('.node');
}

/** Describes the nodes that can load these files, which were installed for this machine. */
export function platformOf(files: readonly string[], packages: readonly string[]): NativePlatform {
  const tools: Record<string, string> = {};
  let glibcMinor = 0;
  for (const file of new Set(files)) {
    const bytes = readFileSync(file);
    // Unlike an addon for Node-API, one that uses V8 directly fits only one major version of Node.js.
    if (
      isAddon(file) &&
      ['node_register_module_v', 'node_module_register'].some((symbol) => bytes.includes(symbol))
    )
      tools[NODE_ABI_TOOL] = process.versions.modules;
    const machine = ELF_MACHINES[process.arch];
    if (machine !== undefined && bytes[ELF_MACHINE_OFFSET] !== machine) continue;
    for (const [, minor] of bytes.toString('latin1').matchAll(/\0GLIBC_2\.(\d+)/g))
      glibcMinor = Math.max(glibcMinor, Number(minor));
  }
  const ownMinor = glibcVersion()?.split('.')[1];
  // A file that needs a newer library than this machine has is not one that the package loads.
  if (ownMinor !== undefined) tools[GLIBC_TOOL] = `>=2.${Math.min(glibcMinor, Number(ownMinor))}`;
  else if (process.platform === 'linux') tools[MUSL_TOOL] = '*';
  return { packages, os: process.platform, arch: process.arch, tools };
}
