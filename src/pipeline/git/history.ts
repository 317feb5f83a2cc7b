/** Selects the commits and tags of a checkout that are sent with a run. */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { recordsOf } from './run-git.ts';

/** Runs git in one directory. Its input and output are `latin1` text. */
export type Git = (args: readonly string[], input?: string) => Promise<string>;

export interface History {
  /** The root tree of each commit, starting with the newest. */
  readonly trees: ReadonlyMap<string, string>;
  /** The commits whose parents are left out. */
  readonly shallow: readonly string[];
  /** The object that each tag of these commits names, by the tag's full name. */
  readonly tags: ReadonlyMap<string, string>;
}

/** The commits of other branches, which are sent beside HEAD. */
export interface OtherHeads {
  readonly all: readonly string[];
  /** Those whose merge base with HEAD is sent whatever the depth. */
  readonly related: readonly string[];
}

/**
 * @param depth The number of generations, as in `git clone --depth`, or 0 for all.
 * @throws GitFailure
 */
export async function historyOf(
  git: Git,
  directory: string,
  head: string,
  depth: number,
  others: OtherHeads = { all: [], related: [] },
): Promise<History> {
  const heads = [head, ...others.all];
  const log = await git(['rev-list', '--topo-order', '--format=%H %T %P', ...heads, '--']);
  const commits = new Map(
    recordsOf(log, '\n')
      .filter((line) => !line.startsWith('commit '))
      .map((line) => {
        const [commit = '', tree = '', ...parents] = line.trim().split(' ');
        return [commit, { tree, parents }] as const;
      }),
  );
  const missingParents = await shallowCommits(git, directory);
  const uncut = new Set<string>();
  for (const base of depth === 0 ? [] : others.related)
    for (const commit of await pathsToMergeBase(git, commits, head, base)) uncut.add(commit);
  const generations = new Map(heads.map((commit) => [commit, 1]));
  const trees = new Map<string, string>();
  const shallow: string[] = [];
  for (const [commit, generation] of generations) {
    const { tree, parents } = commits.get(commit)!;
    trees.set(commit, tree);
    const isLast = depth > 0 && generation >= depth && !uncut.has(commit);
    if (missingParents.has(commit) || (isLast && parents.length > 0)) shallow.push(commit);
    else
      for (const parent of parents)
        if (!generations.has(parent)) generations.set(parent, generation + 1);
  }
  const format = '--format=%(refname) %(objectname) %(*objectname)';
  const tags = new Map<string, string>();
  for (const line of recordsOf(await git(['for-each-ref', format, 'refs/tags']), '\n')) {
    const [name = '', object = '', target = ''] = line.split(' ');
    if (trees.has(target || object)) tags.set(name, object);
  }
  return { trees, shallow, tags };
}

/**
 * Returns the commits whose parents git needs to find the merge base of two commits.
 * @param commits Their whole history, with children before their parents.
 */
async function pathsToMergeBase(
  git: Git,
  commits: ReadonlyMap<string, { readonly parents: readonly string[] }>,
  head: string,
  base: string,
): Promise<Set<string>> {
  const found = new Set(recordsOf(await git(['rev-list', `${head}...${base}`, '--']), '\n'));
  const parents = [...found].flatMap((commit) => commits.get(commit)!.parents);
  // A merged branch may begin at an older common commit. If that were cut off from the merge base,
  // git would take it for a second one.
  const common = new Set(parents.filter((parent) => !found.has(parent)));
  for (const [commit, { parents: own }] of [...commits].toReversed())
    if (own.some((parent) => common.has(parent) || found.has(parent))) found.add(commit);
  return found;
}

/** Returns the commits at which the history of a shallow clone ends. */
async function shallowCommits(git: Git, directory: string): Promise<ReadonlySet<string>> {
  const named = await git(['rev-parse', '--git-path', 'shallow']);
  const file = path.resolve(directory, Buffer.from(named.slice(0, -1), 'latin1').toString());
  return new Set(existsSync(file) ? recordsOf(readFileSync(file, 'latin1'), '\n') : []);
}

/**
 * Returns replacements (see git-replace) that make a subdirectory the root tree of every commit.
 * The commits keep their IDs, and git shows paths relative to that subdirectory.
 * @param emptyTree Stands in for the subdirectory in commits that do not have it.
 */
export async function subdirectoryAsRoot(
  git: Git,
  { trees }: History,
  prefix: string,
  emptyTree: string,
): Promise<Map<string, string>> {
  const roots = [...new Set(trees.values())];
  const found = await git(
    ['cat-file', '--batch-check=%(objecttype) %(objectname)'],
    roots.map((root) => `${root}:${prefix.slice(0, -1)}\n`).join(''),
  );
  const subtrees = recordsOf(found, '\n').map(
    (line) => /^tree ([\da-f]+)$/.exec(line)?.[1] ?? emptyTree,
  );
  // If the project was moved into the subdirectory, an earlier root tree occurs in it. Replacing
  // that tree would change the subdirectory too.
  const inner = await git(['ls-tree', '--full-tree', '-rdz', subtrees[0]!]);
  const kept = new Set([
    emptyTree,
    ...subtrees,
    ...recordsOf(inner, '\0').map((entry) => entry.split(/[ \t]/)[2]),
  ]);
  return new Map(roots.flatMap((root, at) => (kept.has(root) ? [] : [[root, subtrees[at]!]])));
}
