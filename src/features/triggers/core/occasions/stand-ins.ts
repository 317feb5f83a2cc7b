/** The runs of a followed repository that have no pipeline file. Their texts are stored. */
import {
  isMergeQueueRef,
  type Build,
  type RepositorySettings,
  type Revision,
} from '../../../../records/automation/repository.ts';
import { WAIT_MESSAGE_LENGTH_MAX } from '../../../../records/automation/wait-limits.ts';
import { shellQuote } from '../../../../core/text/shell-quote.ts';
import type { SpecProblem } from '../../../../core/cell/spec/run-spec.ts';
import type { ModuleSpec, RunSpec } from '../../../../core/cell/spec/types.ts';
import { clip } from '../../../../core/cell/state/mutate.ts';
import type { RunRecord } from '../../../../core/cell/state/state.ts';

const COMMAND = "echo 'This only stands in for the pipeline of a commit.' >&2; exit 1";

/** Begins the occasion of the failed run of a delivery that no node could prepare. */
export const UNPREPARED_PREFIX = 'unprepared/';

export function isUnpreparedDelivery({ trigger, occasion }: RunSpec): boolean {
  return trigger?.kind === 'webhook' && occasion?.id.startsWith(UNPREPARED_PREFIX) === true;
}

/** Returns the stored run of a followed repository. It never starts, and would fail if it did. */
export function standInRun(name: string, more: Partial<ModuleSpec> = {}): RunSpec {
  const module: ModuleSpec = {
    name: 'pipeline',
    needs: [],
    action: { type: 'run', command: COMMAND },
    env: {},
    requires: { cpu: 0, memory: 0, labels: [], tools: {}, os: [], arch: [] },
    timeoutMs: 0,
    retry: { attempts: 1, backoffMs: 0, factor: 1, jitter: false, capMs: 0 },
    effectful: false,
    durationMs: 0,
    ...more,
  };
  return { name, params: {}, env: {}, modules: [module], bundles: {} };
}

export function isStandIn({ modules: [first] }: RunSpec): boolean {
  return first?.action.type === 'run' && first.action.command === COMMAND;
}

export function approvalRun(
  name: string,
  { approvers }: RepositorySettings,
  { commit, pullRequest }: Revision,
  isIsolated: boolean,
): RunSpec {
  const risk = isIsolated
    ? ''
    : ' On a node without --module-user, its code can read the cluster key.';
  const question = `Run commit ${commit} of pull request #${pullRequest!.number} for ${pullRequest!.base}? It comes from a fork, so read its changes first.${risk}`;
  const message = clip(question, WAIT_MESSAGE_LENGTH_MAX);
  return standInRun(name, {
    name: 'approve',
    wait: {
      kind: 'approval',
      event: '',
      durationMs: 0,
      message,
      ...(approvers.length > 0 && { approvers }),
    },
  });
}

/** Returns the branch or the tag that a ref names. The other is ''. */
export function namesOf({ ref }: Revision): { branch: string; tag: string } {
  const after = (prefix: string): string =>
    ref.startsWith(prefix) ? ref.slice(prefix.length) : '';
  return { branch: after('refs/heads/'), tag: after('refs/tags/') };
}

export function withGitFacts(
  spec: RunSpec,
  { event, revision }: Pick<Build, 'event' | 'revision'>,
): RunSpec {
  const { commit, pullRequest } = revision;
  return {
    ...spec,
    git: { ...namesOf(revision), commit, dirty: false, event, ...(pullRequest && { pullRequest }) },
  };
}

/** Returns the `--ref` of `skein trigger run` that repeats a build with the ref's latest commit. */
export function rebuildRefOf({ event, revision: { ref, pullRequest } }: Build): string {
  if (pullRequest !== undefined && !isMergeQueueRef(ref)) return `pull/${pullRequest.number}`;
  return event === 'push' || event === 'tag' ? `push:${ref}` : ref;
}

/** Refuses to rerun or resume a run whose success would not come from the commit's pipeline. */
export function repeatProblem({ spec, shortId }: RunRecord): SpecProblem | undefined {
  if (isUnpreparedDelivery(spec))
    return {
      code: 'REQUEST_INVALID',
      message: `run ${shortId} only reported why its delivery could not start, so it cannot be repeated; send the delivery again`,
    };
  const build = spec.occasion?.build;
  if (build === undefined || build.role === 'pipeline') return undefined;
  const wanted = rebuildRefOf(build);
  const option = wanted === 'HEAD' ? '' : ` --ref ${shellQuote(wanted)}`;
  const what =
    build.role === 'approval'
      ? 'asked for an approval'
      : 'reported why its pipeline could not start';
  return {
    code: 'REQUEST_INVALID',
    message: `run ${shortId} only ${what}, so it cannot be repeated; build again with \`skein trigger run ${shellQuote(spec.trigger!.name)}${option}\``,
  };
}
