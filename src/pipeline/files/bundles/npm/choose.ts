/** Decides which packages are sent as files, and which functions cannot run without them. */
import type { Plugin } from 'esbuild';
import type { ChosenPackages } from '../bundler-output.ts';
import { buildFile, INSPECTED, reexporting, withPlugin } from '../build.ts';
import { divideFiles, type Entry } from './bundled-or-sent.ts';
import { USES_OWN_FILES, withoutGuarded } from './bundled-code.ts';
import { onImport } from './external-plugin.ts';
import { inImportOrder } from './import-order.ts';
import { layOut } from './layout.ts';
import { PrivateFilesError } from './private/file-messages.ts';
import { worksAsFiles } from './loadable.ts';
import { isAddon, nativeFiles, platformOf } from './native.ts';
import type { BundlerLayout } from './package-layout.ts';
import { probeBundled, probeInstalled } from './probe.ts';
import { tyingPrograms, unrestrictedWarnings } from './programs.ts';
import type { Survey, Suspect } from './survey.ts';

/** When a package needs its files: for every function, once it is imported or called, or perhaps. */
type Need = 'always' | 'on-import' | 'on-call' | 'suspected';

interface Finding {
  readonly need: Need;
  /** It is `optional` if the package has tried an addon, and loaded without it. */
  readonly addon: 'needed' | 'optional' | 'unknown';
}

interface Verdict extends Suspect, Finding {
  /** The native code that restricts the nodes for the functions that need the package. */
  readonly binaries: readonly string[];
}

export interface Choice extends ChosenPackages {
  readonly layout: BundlerLayout;
  readonly entries: readonly Entry[];
}

const ALL_KINDS = ['required', 'peer', 'optional'] as const;

/** @throws SkeinError BUNDLE_FAILED, REQUEST_TOO_LARGE */
export async function choosePackages(
  survey: Survey,
  functions: readonly string[],
): Promise<Choice | undefined> {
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
    for (const verdict of needed) if (verdict.binaries.length > 0) natives.add(verdict);
  }
  const binaries = [...natives].flatMap((each) => each.binaries);
  const native = natives.size === 0 ? undefined : platformOf(binaries, namesOf(natives));
  try {
    const { sent: files, entries: found } = await divideFiles(sent, survey);
    const entries = await inImportOrder(sent[0]!.name, found, survey.graph, requiredBy.length > 0);
    const layout = await layOut(files, survey);
    const warnings = [...layout.warnings, ...sent.flatMap(nativeWarnings)];
    if (files.importedEntryPoint !== undefined)
      warnings.push(
        `a package imports ${files.importedEntryPoint}, which fails on a node, because that file is bundled. Move what the package needs into another file`,
      );
    return { layout, entries, names: namesOf(sent), requiredBy, native, warnings };
  } catch (error) {
    // A suspicion must not refuse a function that may work without the files, unless it names them.
    if (requiredBy.length === 0 && !(error instanceof PrivateFilesError)) return undefined;
    throw error;
  }
}

function namesOf(packages: Iterable<Suspect>): string[] {
  return [...new Set(Array.from(packages, ({ name }) => name))].toSorted();
}

/** Returns undefined for a package that works only when it is bundled. */
async function judge(suspect: Suspect, survey: Survey): Promise<Verdict | undefined> {
  const finding = await examine(suspect, survey);
  return finding && { ...suspect, ...finding, binaries: binariesOf(suspect, finding) };
}

function binariesOf({ reason, directory }: Suspect, { need, addon }: Finding): string[] {
  if (reason === 'named' || addon === 'needed') return nativeFiles(directory, ALL_KINDS);
  return need === 'suspected' ? [] : tyingPrograms(directory);
}

function nativeWarnings(verdict: Verdict): string[] {
  if (verdict.reason === 'named' || verdict.binaries.length > 0) return [];
  const files = verdict.addon === 'optional' ? [] : nativeFiles(verdict.directory, ALL_KINDS);
  return unrestrictedWarnings(verdict, files.filter(isAddon));
}

async function examine(suspect: Suspect, survey: Survey): Promise<Finding | undefined> {
  const { reason, directory } = suspect;
  if (reason === 'named') return { need: 'always', addon: 'unknown' };
  if (reason === 'own-files-by-path')
    return (await worksAsFiles(suspect, survey))
      ? { need: 'suspected', addon: 'unknown' }
      : undefined;
  const [{ loads, triesAddon }, bundled] = await Promise.all([
    probeInstalled(suspect, survey),
    reason === 'unbundleable' ? undefined : probeBundled(suspect, survey),
  ]);
  const unneeded = triesAddon ? 'optional' : 'unknown';
  if (bundled?.loads !== true) {
    const hasLateAddon = !triesAddon && nativeFiles(directory, ['required', 'peer']).some(isAddon);
    const addon = (triesAddon && !loads) || hasLateAddon ? 'needed' : unneeded;
    if (bundled === undefined) return { need: 'always', addon };
    // A package that fails either way may lack something that only the nodes have.
    return loads || triesAddon ? { need: 'on-import', addon } : undefined;
  }
  if (!loads || !(await worksAsFiles(suspect, survey))) return undefined;
  const needsLateAddon =
    !triesAddon &&
    USES_OWN_FILES.test(withoutGuarded(suspect.code)) &&
    nativeFiles(directory, []).some(isAddon);
  return needsLateAddon
    ? { need: 'on-call', addon: 'needed' }
    : { need: 'suspected', addon: unneeded };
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
      onImport(bundler, imports, ({ directory }) => {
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
