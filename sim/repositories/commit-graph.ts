/** The commits of a simulated repository. */

export interface Commit {
  readonly parents: readonly string[];
  /** The files that it changes. A merge changes none of its own. */
  readonly paths: readonly string[];
  /** Whether its message has `[skip ci]`. */
  readonly isMarked: boolean;
  /** What its pipeline does. */
  readonly kind: 'passes' | 'fails' | 'fails-on-main' | 'invalid';
  readonly durationMs: number;
}

export const SOURCE = ['src/app.ts'];
export const DOCS = ['docs/manual.md'];

const ORDINARY: Commit = {
  parents: [],
  paths: SOURCE,
  isMarked: false,
  kind: 'passes',
  durationMs: 50,
};

export class CommitGraph {
  readonly #commits = new Map<string, Commit>();

  /** @returns The ID of the new commit. */
  add(commit: Partial<Commit>): string {
    const id = `c${this.#commits.size}`;
    this.#commits.set(id, { ...ORDINARY, ...commit });
    return id;
  }

  /** Adds a line of commits after `parent`, which may be '', and returns the last one. */
  extend(parent: string, commits: readonly Partial<Commit>[]): string {
    let head = parent;
    for (const commit of commits) head = this.add({ ...commit, parents: head ? [head] : [] });
    return head;
  }

  get(id: string): Commit {
    return this.#commits.get(id)!;
  }

  /** Returns these commits and their ancestors. The ID '' stands for no commit. */
  history(...ids: readonly string[]): Set<string> {
    const found = new Set(ids.filter((id) => id !== ''));
    for (const id of found) for (const parent of this.get(id).parents) found.add(parent);
    return found;
  }

  /** Returns the commits that `git log ID --not OTHERS` lists. */
  since(others: readonly string[], id: string): string[] {
    const known = this.history(...others);
    return [...this.history(id)].filter((one) => !known.has(one));
  }

  /** Describes a commit for the timeline. */
  describe(id: string): string {
    const { kind, paths, isMarked } = this.get(id);
    return [id, kind, ...paths, ...(isMarked ? ['[skip ci]'] : [])].join(' ');
  }
}
