/** Lets a pipeline file, which runs on this machine, load packages from where they are installed. */
import type { Plugin } from 'esbuild';
import { INSPECTED } from '../build.ts';
import { divideFiles } from './bundled-or-sent.ts';
import { externalPlugin } from './external-plugin.ts';
import { inImportOrder } from './import-order.ts';
import { probeInstalled } from './probe.ts';
import { surveyImports, type Survey, type Suspect } from './survey.ts';
import { worksAsFiles } from './loadable.ts';

export async function installedPlugins(file: string): Promise<Plugin[]> {
  // The pipeline's own build reports any error.
  const survey = await surveyImports(file, { ...INSPECTED, external: ['skein/tasks'] }).catch(
    () => undefined,
  );
  if (survey === undefined || !('suspects' in survey)) return [];
  const roots: Suspect[] = [];
  for (const suspect of survey.suspects)
    if (await loadsInPlace(suspect, survey)) roots.push(suspect);
  if (roots.length === 0) return [];
  const { entries } = await divideFiles(roots, survey);
  const ordered = await inImportOrder(roots[0]!.name, entries, survey.graph, false);
  return [externalPlugin(ordered, (installed) => installed)];
}

async function loadsInPlace(suspect: Suspect, survey: Survey): Promise<boolean> {
  if (suspect.reason === 'own-files-by-path') return worksAsFiles(suspect, survey);
  if (suspect.reason !== 'own-files') return true;
  const { loads, triesAddon } = await probeInstalled(suspect, survey);
  return loads || triesAddon;
}
