/** The pipeline file of a simulated repository, and the run that it compiles to. */
import type { Concurrency, RunSpec } from '../../src/core/cell/spec/types.ts';
import { withGitFacts } from '../../src/features/triggers/core/occasions/stand-ins.ts';
import type { BuildEvent, Revision } from '../../src/records/automation/repository.ts';
import { modulesOf } from '../workload/modules.ts';
import type { Commit } from './commit-graph.ts';

export const MAIN = 'refs/heads/main';
export const TOPIC = 'refs/heads/topic';

/** The settings that all valid commits have. */
export interface PipelineFile {
  readonly overlap: 'queue' | 'replace';
  /** The path filter of pushes and pull requests: the directory that it selects, or '' for none. */
  readonly directory: string;
  /** The only base branch whose pull requests run, or '' for all. */
  readonly base: string;
  /** `REF` in the name of the group stands for the ref. */
  readonly concurrency?: Concurrency | undefined;
}

export const UNFILTERED: PipelineFile = { overlap: 'queue', directory: '', base: '' };

/** Every run asks for the secret, and that of a push also deploys. */
export function compileRun(
  { concurrency }: PipelineFile,
  event: BuildEvent,
  revision: Revision,
  { kind, durationMs }: Commit,
): RunSpec {
  const { ref, commit } = revision;
  const fails = kind === 'fails' || (kind === 'fails-on-main' && ref === MAIN);
  const retry = { attempts: 1, backoffMs: 0, factor: 1, jitter: false, capMs: 0 };
  const test = { name: 'test', env: { REF: ref, COMMIT: commit }, secrets: ['DEPLOY'], retry };
  const deploy = { ...test, name: 'deploy', needs: [0], effectful: true };
  const modules = modulesOf(1, { kind: fails ? 'fail' : 'ok', durationMs }, test);
  if (event === 'push') modules.push(...modulesOf(1, { kind: 'ok', durationMs: 50 }, deploy));
  const spec = withGitFacts(
    { name: 'app', params: {}, env: {}, bundles: {}, modules },
    { event, revision },
  );
  if (concurrency === undefined) return spec;
  return { ...spec, concurrency: { ...concurrency, group: concurrency.group.replace('REF', ref) } };
}
