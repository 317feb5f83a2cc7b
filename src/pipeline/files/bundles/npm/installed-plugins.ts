/** Lets a pipeline file, which runs on this machine, load packages from where they are installed. */
import type { Plugin } from 'esbuild';
import { INSPECTED } from '../build.ts';
import { externalPlugin } from './external-plugin.ts';
import { placePackages } from './layout.ts';
import { probeInstalled } from './probe.ts';
import { surveyImports, type Suspect } from './survey.ts';

export async function installedPlugins(file: string): Promise<Plugin[]> {
  // The pipeline's own build reports any error.
  const survey = await surveyImports(file, { ...INSPECTED, external: ['skein/tasks'] }).catch(
    () => undefined,
  );
  if (survey === undefined || survey.suspects.length === 0) return [];
  const roots: Suspect[] = [];
  for (const suspect of survey.suspects) {
    const probe =
      suspect.reason === 'own-files' ? await probeInstalled(suspect, survey) : undefined;
    if (probe === undefined || probe.loads || probe.triesAddon) roots.push(suspect);
  }
  const { places } = placePackages(roots, survey.imports);
  return [externalPlugin(survey, (directory) => (places.has(directory) ? directory : undefined))];
}
