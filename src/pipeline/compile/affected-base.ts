/**
 * Tells Turborepo and Nx what to compare with. Their default is the merge base with the default
 * branch, which on that branch is the commit itself, so that they would test nothing.
 */
import type { GitFacts } from '../../records/run.ts';
import { selects } from '../files/source/source-selection.ts';
import type { Pipeline, PipelineModule } from '../model.ts';

const BASE_VARIABLES = ['TURBO_SCM_BASE', 'NX_BASE'];

/** Whether a run is for a pull request, or for a branch that the tools do not compare with itself. */
export function hasMergeBase({ branch, defaultBranch, pullRequest }: GitFacts): boolean {
  if (pullRequest !== undefined) return true;
  if (branch === '' || defaultBranch === undefined) return false;
  // Unless they are configured, the tools take `main`, or else `master`, whatever the default is.
  const ownBases = defaultBranch === 'main' ? [] : ['main', 'master'];
  return branch !== defaultBranch && !ownBases.includes(branch);
}

/** Sets the variables in the modules that receive `.git`, unless the pipeline sets them. */
export function withAffectedBase(pipeline: Pipeline, commit: string): Pipeline {
  const unset = BASE_VARIABLES.filter((name) => !Object.hasOwn(pipeline.env, name));
  const variables = Object.fromEntries(unset.map((name) => [name, commit]));
  const modules = pipeline.modules.map((module) =>
    receivesGit(module) ? { ...module, env: { ...variables, ...module.env } } : module,
  );
  return { ...pipeline, modules };
}

function receivesGit({ source, sourcePaths = [] }: PipelineModule): boolean {
  return source === '' && selects(sourcePaths)('.git/HEAD');
}
