/** Decides what the run of a followed repository may use. Its commit has no say in that. */
import { SECRET_REFERENCE } from '../../../records/automation/notifications.ts';
import type { RepositorySettings, Revision } from '../../../records/automation/repository.ts';
import { NAME_LENGTH_MAX } from '../../../records/limits.ts';
import { isSelected } from '../../patterns/ref-patterns.ts';
import { shellQuote } from '../../text/shell-quote.ts';
import { triggerRow, triggerValueOf } from '../occasions/rows.ts';
import { ordinaryRun } from '../spec/policy.ts';
import type { SpecProblem } from '../spec/run-spec.ts';
import type { RunSpec } from '../spec/types.ts';
import { clip } from '../state/mutate.ts';
import type { CellState, RunRecord } from '../state/state.ts';

/** A pull request from the repository itself counts as its own branch, not as its base. */
function grantee({ ref, pullRequest }: Revision): { isTag: boolean; name: string } | undefined {
  if (pullRequest !== undefined)
    return pullRequest.isFork ? undefined : { isTag: false, name: pullRequest.head };
  const [, kind, name] = /^refs\/(heads|tags)\/(.+)$/s.exec(ref) ?? [];
  return name === undefined ? undefined : { isTag: kind === 'tags', name };
}

export function grantedSecrets(
  { grants }: Pick<RepositorySettings, 'grants'>,
  revision: Revision,
): string[] {
  const to = grantee(revision);
  if (to === undefined) return [];
  const given = grants.filter((one) => isSelected(to.isTag ? one.tags : one.branches, to.name));
  return [...new Set(given.map(({ secret }) => secret))].sort();
}

export function isForkBuild({ occasion }: RunSpec): boolean {
  const build = occasion?.build;
  return build?.role === 'pipeline' && build.revision.pullRequest?.isFork === true;
}

/** Returns why a build must not read a secret, or undefined if it may or the run is no build. */
export function secretDenial({ occasion }: RunSpec, secret: string): string | undefined {
  const build = occasion?.build;
  if (build === undefined || build.secrets.includes(secret)) return undefined;
  const to = grantee(build.revision);
  if (to === undefined)
    return `a pull request from a fork gets no secrets, but this reads ${secret}; skip it with \`if: git.fork == false\``;
  const grant = shellQuote(`${secret}=${to.isTag ? 'tag:' : ''}${to.name}`);
  return `the ${to.isTag ? 'tag' : 'branch'} ${to.name} may not use the secret ${secret}; skip this with \`if\`, or add the trigger again with \`--allow-secret ${grant}\``;
}

/** Keeps a fork's run from cancelling, overtaking or evicting other runs, and from sending requests. */
export function withForkLimits(spec: RunSpec): RunSpec {
  if (!isForkBuild(spec)) return spec;
  const { notify: _notify, retention: _retention, concurrency, policy, ...rest } = spec;
  const { trigger, build } = spec.occasion!;
  const prefix = `fork/${trigger}/${build!.revision.pullRequest!.number}/`;
  return {
    ...rest,
    ...(policy && {
      policy: { ...policy, priority: Math.min(policy.priority, ordinaryRun.priority) },
    }),
    ...(concurrency && {
      concurrency: { ...concurrency, group: clip(prefix + concurrency.group, NAME_LENGTH_MAX) },
    }),
  };
}

/** Makes the rerun of a build a build too. It loses the secrets that have been withdrawn since. */
export function withBuildOfRerun(state: CellState, spec: RunSpec, before: RunSpec): RunSpec {
  const { trigger, occasion } = spec;
  const build = before.occasion?.build;
  if (build === undefined || trigger === undefined || occasion === undefined) return spec;
  const row = triggerRow(state, trigger.name, occasion.trigger);
  const settings = row && triggerValueOf(row.versions[0]).on.repository;
  const granted = settings === undefined ? [] : grantedSecrets(settings, build.revision);
  const secrets = build.secrets.filter((secret) => granted.includes(secret));
  return { ...spec, occasion: { ...occasion, build: { ...build, secrets } } };
}

/** A resumed run is an ordinary one, which would use a commit's results with every secret and cache. */
export function resumeProblem({ spec, shortId }: RunRecord): SpecProblem | undefined {
  return (
    spec.occasion?.build && {
      code: 'REQUEST_INVALID',
      message: `run ${shortId} built a commit of a followed repository, so it cannot be resumed; push your changes, or retry it with \`skein runs rerun ${shortId} --failed\``,
    }
  );
}

/** These actions run inside a program that has credentials of its own. */
const deniedToForks: Readonly<Record<string, string>> = {
  worker: 'use a worker',
  registered: 'call a registered function',
};

/** Returns why a run with the pipeline of a commit must be refused, if it must. */
export function buildRefusal(spec: RunSpec): string | undefined {
  if (spec.occasion?.build === undefined)
    // As an ordinary run, the commit's code would get every secret and cache.
    return spec.git?.event === undefined
      ? undefined
      : 'a run of a followed repository can only be rerun as it is, and while its trigger exists; start a new one with `skein trigger run NAME --ref BRANCH -p NAME=VALUE`';
  for (const { url } of spec.notify ?? [])
    for (const [, secret = ''] of url.matchAll(SECRET_REFERENCE))
      if (secretDenial(spec, secret) !== undefined)
        return `notify: this branch or tag may not use the secret ${secret}; allow it with \`--allow-secret\`, or use a receiver of the cluster (\`skein notify add\`)`;
  if (!isForkBuild(spec)) return undefined;
  const isSkipped = (at: number): boolean => spec.modules[at]!.condition?.under === 0;
  const outside = spec.modules.find(({ action, publishes, needs }, at) =>
    // A publisher first needs the module whose outputs it copies.
    publishes === undefined
      ? action.type in deniedToForks && !isSkipped(at)
      : !isSkipped(needs[0]!),
  );
  return (
    outside &&
    `module "${outside.name}": a pull request from a fork cannot ${outside.publishes ? 'publish to a share' : deniedToForks[outside.action.type]}; skip it with \`if: git.fork == false\``
  );
}
