/**
 * Checks that every pushed change is tested, or that somebody is notified. It works from the commit
 * graph and from what users can see. It imports nothing from the product, and does not know which
 * commits the product has compared.
 *
 * @invariant L42 Every change on a followed branch or pull request is covered by a run that reached
 *   a verdict, excluded by the user's filter or marker, or notified. A notification, or the marker
 *   of another commit in the same push, excuses it only until the next push.
 * @invariant S195 A green status never stands on an untested change that the user did not exclude.
 */
import type { CommitGraph } from '../../repositories/commit-graph.ts';
import type { Push } from '../../repositories/forge.ts';
import type { PipelineFile } from '../../repositories/pipeline-file.ts';
import type { Report } from '../checker.ts';

type Revision = Push['revision'];

/** A run of a push or a pull request that succeeded, failed, or was stopped by a person. */
export interface Verdict {
  readonly revision: Revision;
  /** Whether a person refused to let a fork's commit run. */
  readonly isRefusal: boolean;
}

/** A notification that a commit has failed, has lost its run, or waits for an approval. */
export interface Notice {
  readonly ref: string;
  readonly commit: string;
  /** Virtual time in ms. */
  readonly at: number;
}

/** What users can see once the cluster has nothing left to do. */
export interface Evidence {
  readonly graph: CommitGraph;
  readonly file: PipelineFile;
  readonly pushes: readonly Push[];
  readonly isPolled: boolean;
  readonly verdicts: readonly Verdict[];
  readonly notices: readonly Notice[];
  /** Whether the repository cannot be read, and a notification has said so. */
  readonly isOutageNotified: boolean;
  /** Whether the forge shows a success that was reported for this ref and commit. */
  isGreen(revision: Revision): boolean;
}

export function checkChanges(report: Report, evidence: Evidence): void {
  if (evidence.isOutageNotified) return;
  for (const [ref, pushes] of Map.groupBy(evidence.pushes, ({ revision }) => revision.ref)) {
    const deletion = pushes.findLastIndex(({ revision }) => revision.commit === '');
    const current = pushes.slice(deletion + 1);
    // Without polling, the cluster cannot know of a push whose delivery was lost.
    const isKnown = evidence.isPolled || current.at(-1)?.delivery === 'acknowledged';
    if (isKnown && !ref.startsWith('refs/tags/')) checkRef(report, evidence, current);
  }
}

/** @param pushes The pushes to one ref since it was created. */
function checkRef(report: Report, evidence: Evidence, pushes: readonly Push[]): void {
  const { graph } = evidence;
  const head = pushes.at(-1)?.revision;
  if (head === undefined) return;
  const history = graph.history(head.commit);
  const remaining = pushes.filter(({ revision }) => history.has(revision.commit));
  // A marker puts off the other commits of its push only until the next push without one.
  const due = remaining.findLast((push) => !isSkipped(graph, push));
  if (due === undefined) return;
  const dueCommits = graph.history(due.revision.commit);
  const laterPushes = pushes.slice(pushes.indexOf(due) + 1);
  const changes = selectedChanges(evidence, head).filter(
    (id) => dueCommits.has(id) && !isRestoredBySkippedPush(graph, laterPushes, id),
  );
  const verdicts = evidence.verdicts.filter(({ revision }) => speaksFor(evidence, revision, head));
  const tested = coveredBy(
    graph,
    verdicts.filter(({ isRefusal }) => !isRefusal),
  );
  const decided = coveredBy(graph, verdicts);
  const notified = notifiedCommits(evidence, due);
  for (const id of changes) {
    const name = `${id} of ${head.ref}@${head.commit}`;
    if (!tested.has(id) && evidence.isGreen(head))
      report('S195', `the status is green, but ${name} is untested`);
    else if (!decided.has(id) && !notified.has(id))
      report('L42', `${name} is neither tested, excluded nor notified`);
  }
}

/** The head's marker covers other commits only if a webhook shows that they were one push. */
function isSkipped(graph: CommitGraph, { revision, before, delivery }: Push): boolean {
  const isMarked = (id: string): boolean => graph.get(id).isMarked;
  if (!isMarked(revision.commit)) return false;
  return delivery !== 'none' || graph.since([before], revision.commit).every(isMarked);
}

/** A commit that was removed by force belongs to the last push that has brought it back. */
function isRestoredBySkippedPush(graph: CommitGraph, pushes: readonly Push[], id: string): boolean {
  const restoring = pushes.findLast(({ before, revision }) =>
    graph.since([before], revision.commit).includes(id),
  );
  return restoring !== undefined && isSkipped(graph, restoring);
}

/** Returns the commits that a ref adds to its base, unless the user has excluded them. */
function selectedChanges(evidence: Evidence, { ref, commit, pullRequest }: Revision): string[] {
  const { graph, file, pushes } = evidence;
  if (pullRequest !== undefined && file.base !== '' && file.base !== pullRequest.base) return [];
  const base = `refs/heads/${pullRequest?.base ?? 'main'}`;
  const ofBase = pushes.filter(({ revision }) => revision.ref === base && base !== ref);
  const inherited = ofBase.map(({ revision }) => revision.commit);
  return graph.since(inherited, commit).filter((id) => isSelected(evidence, id));
}

function isSelected({ graph, file }: Evidence, id: string): boolean {
  const { isMarked, paths } = graph.get(id);
  return !isMarked && paths.some((path) => path.startsWith(file.directory));
}

/** Whether a verdict on one revision holds for the changes that it shares with the head. */
function speaksFor(evidence: Evidence, judged: Revision, head: Revision): boolean {
  const { graph } = evidence;
  if (judged.ref !== head.ref || judged.pullRequest?.base !== head.pullRequest?.base) return false;
  // To remove a change by force is a change too, unless a marker excludes that push.
  const removed = graph.since([head.commit], judged.commit);
  return graph.get(head.commit).isMarked || !removed.some((id) => isSelected(evidence, id));
}

function coveredBy(graph: CommitGraph, verdicts: readonly Verdict[]): Set<string> {
  return graph.history(...verdicts.map(({ revision }) => revision.commit));
}

/** A notification is no verdict, so it excuses a change only until the next push. */
function notifiedCommits({ graph, notices }: Evidence, due: Push): Set<string> {
  const current = notices
    .filter(({ ref }) => ref === due.revision.ref)
    .filter(({ commit, at }) => at >= due.at || commit === due.revision.commit);
  return graph.history(...current.map(({ commit }) => commit));
}
