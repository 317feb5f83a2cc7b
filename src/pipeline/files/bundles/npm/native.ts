/** Finds the native code in packages, and says which nodes can load it. */
import { GLIBC_TOOL, MUSL_TOOL, NODE_ABI_TOOL } from '../../../../core/cell/spec/builtin-tools.ts';
import { startsLikeProgram, startsLikeScript } from '../../../../core/lib/program-start.ts';
import { glibcVersion } from '../../../../process/glibc-version.ts';
import type { NativePlatform } from '../../../../records/npm-packages.ts';
import { readFileSync } from '../../../disk.ts';
import { readFileStart } from '../../local-metadata.ts';
import {
  platformOfHeader,
  programPlatformOf,
  type ProgramPlatform,
} from '../../program-platform.ts';
import { dependenciesOf, filesOf, type Dependency, type PackageFile } from './installed.ts';

type Kinds = readonly Dependency['kind'][];

/** Returns the directories of a package and of these kinds of its dependencies, at any depth. */
export function withDependencies(directory: string, kinds: Kinds): string[] {
  const packages = new Set([directory]);
  for (const each of packages)
    for (const next of dependenciesOf(each))
      if (kinds.includes(next.kind)) packages.add(next.directory);
  return [...packages];
}

/** Returns the addons, libraries and programs of a package and of these kinds of its dependencies. */
export function nativeFiles(directory: string, kinds: Kinds): string[] {
  return withDependencies(directory, kinds).flatMap((each) =>
    [...filesOf(each)].filter(isNative).map(({ source }) => source),
  );
}

function isNative({ name, source, isExecutable }: PackageFile): boolean {
  if (/\.(?:node|dylib|so(?:\.\d+)*)$/.test(name)) return true;
  // Portable packages often bring a helper that they use only on Windows.
  if (/\.(?:exe|dll)$/.test(name)) return process.platform === 'win32';
  return isExecutable && platformOfFile(source) !== undefined;
}

/** Unlike `programPlatformOf`, this also recognises a program for a platform that is not listed. */
export function platformOfFile(file: string): ProgramPlatform | undefined {
  const listed = programPlatformOf(file);
  if (listed !== undefined) return listed;
  const start = readFileStart(file);
  const isCompiled = startsLikeProgram(start) && !startsLikeScript(start);
  return isCompiled ? { os: 'unknown', archs: ['unknown'] } : undefined;
}

export function isAddon(file: string): boolean {
  return file.endsWith('.node');
}

/** Describes the nodes that can load these files, which were installed for this machine. */
export function platformOf(files: readonly string[], packages: readonly string[]): NativePlatform {
  const tools: Record<string, string> = {};
  let glibcMinor = 0;
  let needsLibc = false;
  for (const file of new Set(files)) {
    const bytes = readFileSync(file);
    // A statically linked program runs with any C library.
    needsLibc ||=
      isAddon(file) || ['\0libc.so', '\0libc.musl'].some((name) => bytes.includes(name));
    // Unlike an addon for Node-API, one that uses V8 directly fits only one major version of Node.js.
    if (
      isAddon(file) &&
      ['node_register_module_v', 'node_module_register'].some((symbol) => bytes.includes(symbol))
    )
      tools[NODE_ABI_TOOL] = process.versions.modules;
    if (platformOfHeader(bytes)?.archs.includes(process.arch) === false) continue;
    for (const [, minor] of bytes.toString('latin1').matchAll(/\0GLIBC_2\.(\d+)/g))
      glibcMinor = Math.max(glibcMinor, Number(minor));
  }
  const platform = { packages, os: process.platform, arch: process.arch, tools };
  if (!needsLibc) return platform;
  const ownMinor = glibcVersion()?.split('.')[1];
  // A file that needs a newer library than this machine has is not one that the package loads.
  if (ownMinor !== undefined) tools[GLIBC_TOOL] = `>=2.${Math.min(glibcMinor, Number(ownMinor))}`;
  else if (process.platform === 'linux') tools[MUSL_TOOL] = '*';
  return platform;
}
