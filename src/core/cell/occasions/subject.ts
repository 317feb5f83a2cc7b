/**
 * Says what a run works on. The subject names it for people, and the digest `work` decides whether
 * one run repeats the work of another.
 */
import type { Build } from '../../../records/automation/repository.ts';
import type { Occasion, RunOccasion, Subject } from '../../../records/automation/trigger.ts';
import { NAME_LENGTH_MAX } from '../../../records/limits.ts';
import { Hasher } from '../../lib/hash.ts';
import { jsonText } from '../../lib/json-text.ts';
import { wallText } from '../../lib/wall-text.ts';
import type { CommandOf } from '../spec/commands.ts';
import { filesOfParam } from '../spec/files/files.ts';
import { shareFilesText } from '../spec/shares/share-files.ts';
import { declaredParams } from '../spec/files/source.ts';
import type { RunSpec } from '../spec/types.ts';
import { clip } from '../state/mutate.ts';

type Fire = Pick<CommandOf<'fire'>, 'kind' | 'occasion' | 'push' | 'withheld'> & {
  readonly isBackfill?: boolean;
  readonly repository?: { readonly build: Build };
};

/** Two runs of a pipeline do the same work if they have the same `work` and the same branch. */
export type Work = Pick<RunOccasion, 'subject' | 'work'>;

const COMMIT_LENGTH_SHOWN = 12;

/** Returns the file, branch, tag and commit of any run. */
export function subjectOf({ occasion, git }: Pick<RunSpec, 'occasion' | 'git'>): Subject {
  if (occasion !== undefined) return occasion.subject;
  const { branch = '', tag = '', commit = '' } = git ?? {};
  return {
    file: '',
    branch: clip(branch, NAME_LENGTH_MAX),
    tag: clip(tag, NAME_LENGTH_MAX),
    commit,
  };
}

/** Returns a phrase such as `branch main, commit 0123456789ab`, or '' if the subject is empty. */
export function subjectText({
  file,
  branch,
  tag,
  commit,
  repository = '',
  pullRequest,
}: Subject): string {
  if (file !== '') return `file ${file}`;
  return Object.entries({
    branch,
    tag,
    'pull request': pullRequest ?? '',
    commit: commit.slice(0, COMMIT_LENGTH_SHOWN),
    repository,
  })
    .flatMap(([label, value]) => (value === '' ? [] : `${label} ${value}`))
    .join(', ');
}

/** Names an occasion by its scheduled time, its subject or the ID of its delivery. */
export function occasionText(
  { kind, id, time }: Pick<Occasion, 'kind' | 'id' | 'time'>,
  subject: Subject,
): string {
  return kind === 'schedule' ? wallText(time) : subjectText(subject) || `delivery ${id}`;
}

/** Returns the work of any run. */
export function workOf(spec: RunSpec): Work {
  const { occasion } = spec;
  if (occasion !== undefined) return { subject: occasion.subject, work: occasion.work };
  const parts = spec.trigger?.kind === 'schedule' ? [] : differences(spec, undefined);
  const source = spec.trigger === undefined ? repositoryParts(spec.git) : [];
  return { subject: subjectOf(spec), work: digestOf([...parts, ...source, ...execCommand(spec)]) };
}

function repositoryParts({
  repository = '',
}: { readonly repository?: string | undefined } = {}): string[] {
  return repository === '' ? [] : ['repository', repository];
}

/**
 * Tells the runs of `skein exec` apart, which all have one name. It uses the description, which
 * holds the command and, unlike the invocation, is still there when a finished run is merged.
 */
function execCommand({ name, modules }: RunSpec): string[] {
  const description = name === 'exec' ? modules[0]?.description : undefined;
  return description === undefined ? [] : ['command', description];
}

/**
 * Returns the work of an occasion: its file, its pushed ref, or what it changes in the stored run.
 * @param given The run of the occasion, if it can be decoded.
 */
export function workOfOccasion(
  { kind, occasion, push, withheld, isBackfill, repository }: Fire,
  given: RunSpec | undefined,
  stored: RunSpec | undefined,
): Work {
  const none = subjectOf({});
  if (kind === 'files') {
    const file = pathOfOccasion(occasion);
    return { subject: { ...none, file }, work: digestOf(['file', file]) };
  }
  if (push !== undefined) {
    // The push of an annotated tag has the ID of the tag object, and only the fetch finds the commit.
    const isFetched = withheld === undefined && given !== stored && given?.git?.tag === push.tag;
    const commit = isFetched && push.tag !== '' ? given.git.commit : push.commit;
    const work = digestOf([
      ...(push.tag === '' ? [] : ['tag', push.tag]),
      ...repositoryParts(push),
      ...(push.pullRequest === undefined ? [] : ['pull request', String(push.pullRequest)]),
      // A manual build of a followed repository may have other parameters.
      ...(given && repository?.build.hasOwnParams ? changedParams(given, undefined) : []),
    ]);
    return { subject: { ...none, ...push, commit }, work };
  }
  // A scheduled time that could not be compiled is the usual work, unless only a fetch finds its branch.
  const isUsual = kind === 'schedule' && !/^0+$/.test(stored?.git?.commit ?? '');
  if ((withheld !== undefined && !isUsual) || given === undefined)
    return { subject: none, work: unknownWork(occasion) };
  const usual = workOfChanges(given, stored);
  // Each backfilled time is separate work, which no other time repeats or recovers.
  // The suffix of a further round is left out, so that it can recover its time.
  return isBackfill === true ? { ...usual, work: unknownWork(occasion.split('-')[0]!) } : usual;
}

/** Returns the work of a run by what it changes in the stored run of its trigger. */
export function workOfChanges(spec: RunSpec, stored: RunSpec | undefined): Work {
  const subject = subjectOf({ ...(spec.git && { git: spec.git }) });
  return { subject, work: digestOf(differences(spec, stored)) };
}

/** Returns the work of a run that repeats `before`. Other parameters make it other work. */
export function workOfRepeat(spec: RunSpec, before: RunSpec): Work {
  const { subject, work } = workOf(before);
  const changed = changedParams(spec, before);
  const commit =
    spec.git?.commit === before.git?.commit ? subject.commit : (spec.git?.commit ?? '');
  return {
    subject: { ...subject, commit },
    work: changed.length === 0 ? work : digestOf([work, ...changed]),
  };
}

/** Returns the `work` of a delivery that has no run to tell its work from. */
export function unknownWork(occasion: string): string {
  return digestOf(['occasion', occasion]);
}

/** Removes the digest that follows the path in the occasion of a file. */
export function pathOfOccasion(occasion: string): string {
  return occasion.replace(/#[0-9a-f]{16}$/, '');
}

function differences(spec: RunSpec, base: RunSpec | undefined): string[] {
  const { branch = '', tag = '' } = spec.git ?? {};
  const isOwnTag = branch === '' && tag !== '' && tag !== base?.git?.tag;
  return [...(isOwnTag ? ['tag', tag] : []), ...changedParams(spec, base)];
}

/** Defaults are left out, because one that is computed from the commit changes with every fix. */
function changedParams(spec: RunSpec, base: RunSpec | undefined): string[] {
  return Object.keys(declaredParams(spec.params))
    .filter((name) => spec.given?.includes(name) ?? true)
    .filter((name) => base === undefined || !isSameValue(spec, base, name))
    .sort()
    .flatMap((name) => ['parameter', name, spec.paths?.[name] || valueOf(spec, name)]);
}

/** A file that was given by the same path is the same work, even if it has been corrected. */
function isSameValue(a: RunSpec, b: RunSpec, name: string): boolean {
  const path = a.paths?.[name] ?? '';
  return (path !== '' && path === b.paths?.[name]) || valueOf(a, name) === valueOf(b, name);
}

function valueOf({ params }: RunSpec, name: string): string {
  if (!Object.hasOwn(params, name)) return '';
  const files = filesOfParam(params, name);
  return files?.share ? shareFilesText(files.share) : (files?.cid ?? jsonText(params[name]!));
}

function digestOf(parts: readonly string[]): string {
  return parts.length === 0 ? '' : new Hasher().text(JSON.stringify(parts)).hex();
}
