/**
 * Remembers the last handled commit of each ref of a followed repository. The refs are spread over
 * rows, so that a push rewrites few of them. A row's key covers the URL, so a new URL starts afresh.
 */
import {
  EARLIER_COMMITS_MAX,
  REF_ROWS,
  REFS_PER_ROW_MAX,
  type KnownRef,
} from '../../../records/automation/build-queue.ts';
import type { RepositorySettings } from '../../../records/automation/repository.ts';
import { TRIGGER_TIME_MAX } from '../../../records/automation/trigger-limits.ts';
import { Hasher } from '../../../core/lib/hash.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { copiesAt, storeCombined } from '../../../core/cell/tables/combined.ts';
import type { Row } from '../../../core/cell/tables/table.ts';
import { triggerValueOf } from '../../../core/cell/occasions/rows.ts';
import { withVerdict } from './coverage.ts';

/** Deleted refs are kept for a while, so that a merge does not bring them back. */
const GONE_PER_ROW_MAX = 8;

export function repositoryOf({ versions }: Row): RepositorySettings | undefined {
  return triggerValueOf(versions[0]).on.repository;
}

/** Returns a text that is equal for triggers that build and report a repository in the same way. */
export function followedWork(row: Row): string {
  return JSON.stringify({ ...repositoryOf(row), pollMs: 0, webhookSecret: '', webUrl: '' });
}

export function sourceOf(row: Row): string {
  return new Hasher().text(row.id).text(repositoryOf(row)!.url).hex();
}

export function isPullRef(ref: string): boolean {
  return !/^(?:HEAD$|refs\/(?:heads|tags)\/)/.test(ref);
}

export function partOf(ref: string): 'refs' | 'pull-requests' {
  return isPullRef(ref) ? 'pull-requests' : 'refs';
}

function keyOf(source: string, ref: string): string {
  return `${source} ${Number.parseInt(new Hasher().text(ref).hex().slice(0, 4), 16) % REF_ROWS}`;
}

function refsAt(state: CellState, key: string): readonly KnownRef[] {
  return copiesAt(state, 'repositoryRefs', key)[0]?.refs ?? [];
}

export function baselineRef(ref: string, commit: string): KnownRef {
  return { ref, commit, at: 0, earlier: [], unordered: [] };
}

export function knownRef(state: CellState, row: Row, ref: string): KnownRef {
  return (
    refsAt(state, keyOf(sourceOf(row), ref)).find((one) => one.ref === ref) ?? baselineRef(ref, '')
  );
}

export function allKnownRefs(state: CellState, row: Row): KnownRef[] {
  const source = sourceOf(row);
  return Array.from({ length: REF_ROWS }, (_, at) => refsAt(state, `${source} ${at}`)).flat();
}

/** Returns the last handled commit of every ref that exists. */
export function knownCommits(state: CellState, row: Row): Map<string, string> {
  const existing = allKnownRefs(state, row).filter(({ commit }) => commit !== '');
  return new Map(existing.map(({ ref, commit }) => [ref, commit]));
}

export function isUnfetched({ unfetched = [] }: KnownRef, commit: string): boolean {
  return unfetched.includes(commit);
}

/** Sets the commits whose fetch has given up. It keeps only those that may be the ref's head. */
export function withUnfetched(known: KnownRef, commits: readonly string[]): KnownRef {
  const { unfetched: _replaced, ...rest } = known;
  const unfetched = possibleHeads(known).filter((commit) => commits.includes(commit));
  return unfetched.length === 0 ? rest : { ...rest, unfetched };
}

function possibleHeads({ commit, unordered }: KnownRef): string[] {
  return [commit, ...unordered];
}

/**
 * Records that a commit has been handled.
 * @param isNewer Whether it is known to be newer than the ref's last one.
 */
export function moveRef(
  state: CellState,
  row: Row,
  known: KnownRef,
  commit: string,
  isNewer = true,
): void {
  const at = Math.min(Math.max(Math.floor(state.now), known.at + 1), TRIGGER_TIME_MAX);
  const all = possibleHeads(known);
  const earlier = others([...all, ...known.earlier], commit);
  const unordered = isNewer ? [] : others(all, commit);
  // A pull request can be reopened, but a new branch only shares the name of a deleted one.
  const isForgotten = commit === '' && !isPullRef(known.ref);
  const kept = isForgotten ? { ref: known.ref } : withUnfetched(known, []);
  addRefs(state, row, [{ ...kept, commit, at, earlier, unordered }]);
}

function others(commits: readonly string[], own: string): string[] {
  return [...new Set(commits)]
    .filter((one) => one !== own && one !== '')
    .slice(0, EARLIER_COMMITS_MAX);
}

/** Adds refs, or replaces their records. */
export function addRefs(state: CellState, row: Row, refs: readonly KnownRef[]): void {
  const source = sourceOf(row);
  for (const [key, added] of Map.groupBy(refs, ({ ref }) => keyOf(source, ref)))
    store(
      state,
      key,
      new Map([...refsAt(state, key), ...added].map((one) => [one.ref, one])).values(),
    );
}

function newestFirst(a: KnownRef, b: KnownRef): number {
  return b.at - a.at || ((a.ref === b.ref ? a.commit < b.commit : a.ref < b.ref) ? -1 : 1);
}

function store(state: CellState, key: string, all: Iterable<KnownRef>): void {
  let gone = 0;
  const refs = [...all]
    .sort(newestFirst)
    .filter(({ commit }) => commit !== '' || gone++ < GONE_PER_ROW_MAX);
  storeCombined(state, 'repositoryRefs', key, { refs: refs.slice(0, REFS_PER_ROW_MAX) });
}

/**
 * Combines the copies that a merge has left, and drops the refs of all other sources.
 * @returns The refs whose latest commit or base only the server can tell, by source.
 */
export function settleRefs(
  state: CellState,
  sources: ReadonlySet<string>,
): Map<string, KnownRef[]> {
  const { rows } = state.tables.repositoryRefs;
  const doubtful = new Map(Array.from(sources, (source): [string, KnownRef[]] => [source, []]));
  for (const [key, [row]] of rows) {
    const ofSource = doubtful.get(key.split(' ')[0]!);
    if (ofSource === undefined) rows.delete(key);
    else if (row!.versions.length > 1) {
      const all = copiesAt(state, 'repositoryRefs', key).flatMap(({ refs }) => refs);
      const byRef = Map.groupBy(all.sort(newestFirst), ({ ref }) => ref);
      const refs = Array.from(byRef.values(), (copies) => copies.reduce(combine));
      store(state, key, refs);
      ofSource.push(...refs.filter(isDoubtful));
    }
  }
  return doubtful;
}

function isDoubtful({ ref, commit, at, unordered, isBaseInDoubt }: KnownRef): boolean {
  if (isPullRef(ref)) return isBaseInDoubt === true && commit !== '';
  return at > 0 && unordered.length > 0;
}

/** The clocks of two cells do not prove which commit is newer, so both count as handled. */
function combine(later: KnownRef, other: KnownRef): KnownRef {
  const unseen = possibleHeads(other).filter((one) => !later.earlier.includes(one));
  const pullRequest = later.pullRequest ?? other.pullRequest;
  const hasOtherBase =
    other.pullRequest !== undefined && other.pullRequest.base !== pullRequest!.base;
  // The runs of one commit for two bases may be duplicates, of which either can win.
  const isBaseInDoubt = hasOtherBase && other.at > 0 && unseen.length > 0;
  const otherVerdict = hasOtherBase ? '' : (other.coverage?.verdict ?? '');
  const combined = {
    ...later,
    earlier: others([...later.earlier, ...other.earlier], later.commit),
    unordered: others([...later.unordered, ...unseen], later.commit),
    ...(later.coverage && { coverage: withVerdict(later.coverage, otherVerdict) }),
    ...(pullRequest && { pullRequest }),
    ...(isBaseInDoubt && { isBaseInDoubt }),
  };
  return withUnfetched(combined, [
    ...stillUnfetched(later, other),
    ...stillUnfetched(other, later),
  ]);
}

/** Returns the commits that one cell has failed to fetch, unless the other has fetched them. */
function stillUnfetched({ unfetched = [] }: KnownRef, other: KnownRef): string[] {
  const handled = other.at > 0 ? possibleHeads(other) : [];
  return unfetched.filter((commit) => !handled.includes(commit) || isUnfetched(other, commit));
}
