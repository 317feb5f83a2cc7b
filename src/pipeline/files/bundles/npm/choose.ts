/** Decides which packages are sent as files, and which functions cannot run without them. */
import type { Plugin } from 'esbuild';
import type { ChosenPackages } from '../bundler-output.ts';
import { buildFile, INSPECTED, reexporting, withPlugin } from '../build.ts';
import { USES_OWN_FILES, withoutGuarded } from './bundled-code.ts';
import { onPackageImport } from './external-plugin.ts';
import { layOut } from './layout.ts';
import { isAddon, nativeFiles, platformOf } from './native.ts';
import { probeBundled, probeInstalled } from './probe.ts';
import type { Survey, Suspect } from './survey.ts';

/** When a package needs its files: for every function, once it is imported or called, or perhaps. */
type Need = 'always' | 'on-import' | 'on-call' | 'suspected';

interface Verdict extends Suspect {
  readonly need: Need;
  readonly isNative: boolean;
}

const ALL_KINDS = ['required', 'peer', 'optional'] as const;

/** @throws SkeinError BUNDLE_FAILED, REQUEST_TOO_LARGE */
export async function choosePackages(
  survey: Survey,
  functions: readonly string[],
): Promise<ChosenPackages | undefined> {
  const sent: Verdict[] = [];
  for (const suspect of survey.suspects) {
    const verdict = await judge(suspect, survey);
    if (verdict !== undefined) sent.push(verdict);
  }
  if (sent.length === 0) return undefined;
  const requiredBy: string[] = [];
  const natives = new Set<Verdict>();
  for (const name of functions) {
    const needed = await neededBy(name, survey, sent);
    if (needed.length > 0) requiredBy.push(name);
    for (const verdict of needed) if (verdict.isNative) natives.add(verdict);
  }
  const binaries = [...natives].flatMap(({ directory }) => nativeFiles(directory, ALL_KINDS));
  const native = natives.size === 0 ? undefined : platformOf(binaries, namesOf(natives));
  try {
    return { layout: await layOut(sent, survey.imports), names: namesOf(sent), requiredBy, native };
  } catch (error) {
    // A suspicion must not refuse a function that may work without the files.
    if (requiredBy.length === 0) return undefined;
    throw error;
  }
}

function namesOf(packages: Iterable<Suspect>): string[] {
  return [...new Set(Array.from(packages, ({ name }) => name))].toSorted();
}

/** Returns undefined for a package that works only when it is bundled. */
async function judge(suspect: Suspect, survey: Survey): Promise<Verdict | undefined> {
  const { reason, directory, imports } = suspect;
  if (reason === 'named')
    return { ...suspect, need: 'always', isNative: nativeFiles(directory, ALL_KINDS).length > 0 };
  const [withoutAddons, bundled] = await Promise.all([
    probeInstalled(suspect, survey),
    reason === 'unbundleable' ? undefined : probeBundled(suspect, survey),
  ]);
  const { loads, triesAddon } = withoutAddons;
  if (bundled?.loads !== true) {
    const hasLateAddon = !triesAddon && nativeFiles(directory, ['required', 'peer']).some(isAddon);
    const isNative = (triesAddon && !loads) || hasLateAddon;
    if (bundled === undefined) return { ...suspect, need: 'always', isNative };
    // A package that fails either way may lack something that only the nodes have.
    return loads || triesAddon ? { ...suspect, need: 'on-import', isNative } : undefined;
  }
  // Not every version of Node.js runs TypeScript.
  if (!loads || imports.some(({ target }) => /\.[cm]?tsx?$/.test(target))) return undefined;
  const needsLateAddon =
    !triesAddon &&
    USES_OWN_FILES.test(withoutGuarded(suspect.code)) &&
    nativeFiles(directory, []).some(isAddon);
  return { ...suspect, need: needsLateAddon ? 'on-call' : 'suspected', isNative: needsLateAddon };
}

/** Returns the packages that a function needs. The bundler's tree shaking shows what it reaches. */
async function neededBy(
  name: string,
  { file, options, imports }: Survey,
  sent: readonly Verdict[],
): Promise<Verdict[]> {
  const certain = sent.filter(({ need }) => need !== 'suspected');
  if (certain.every(({ need }) => need === 'always')) return certain;
  const markOf = (verdict: Verdict): string => `skein-package-${sent.indexOf(verdict)}`;
  const marking: Plugin = {
    name: 'skein-mark-packages',
    setup: (bundler) =>
      onPackageImport(bundler, imports, ({ directory }) => {
        const verdict = certain.find((each) => each.directory === directory);
        return (
          verdict && {
            path: markOf(verdict),
            external: true,
            sideEffects: verdict.need !== 'on-call',
          }
        );
      }),
  };
  const { code } = await buildFile(file, {
    ...reexporting(file, [name]),
    ...withPlugin(options, marking),
    ...INSPECTED,
  });
  const reached = withoutGuarded(code);
  return certain.filter((each) => each.need === 'always' || reached.includes(`"${markOf(each)}"`));
}
