/** Finds the git facts of one submission. Each is read at most once, and only if it is needed. */
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import { GIT_MESSAGE_LENGTH_MAX } from '../../records/limits.ts';
import type { GitFacts } from '../../records/run.ts';
import { localDefaultBranch } from './base-branches.ts';
import { localDetails, type ReadDetail } from './details.ts';
import { readGitFacts } from './facts.ts';
import { gitDetails, LAST_PASSED, type GitDetail } from '../expressions/git-values.ts';

/** The facts of checkouts by directory, which several submissions share. New ones are added. */
export type SharedGitFacts = Map<string, Promise<GitFacts | undefined>>;

export interface GitReaderInit {
  /** The directory of the pipeline file, or null if it has none. */
  readonly directory: string | null;
  /** The facts that are known already. The directory is then not examined. */
  readonly known: GitFacts | undefined;
  readonly shared?: SharedGitFacts | undefined;
  /** Reads the details that `known` lacks. */
  readonly readDetail: ReadDetail | undefined;
  /** The directory for downloaded artifacts. */
  readonly out: string | undefined;
  readonly warn: ((warning: string) => void) | undefined;
}

export class GitReader {
  /** Whether an expression has read `git.last-passed`, so that `.git` needs that commit. */
  hasReadLastPassed = false;
  readonly #init: GitReaderInit;
  readonly #asked = new Set<GitDetail>();
  #facts: GitFacts | undefined;
  #readDetail: ReadDetail | undefined;

  constructor(init: GitReaderInit) {
    this.#init = init;
    this.#facts = init.known;
    this.#readDetail = init.readDetail;
  }

  /** Everything that is known so far. */
  get facts(): GitFacts | undefined {
    return this.#facts;
  }

  /**
   * Returns the facts with at least these properties of `git`, or undefined without a checkout.
   * @throws GitFailure
   */
  async read(names: ReadonlySet<string>): Promise<GitFacts | undefined> {
    const { directory, out, warn, shared = new Map() as SharedGitFacts } = this.#init;
    this.hasReadLastPassed ||= names.has(LAST_PASSED);
    if (this.#facts === undefined && directory !== null) {
      this.#facts = await getOrCreate(shared, directory, () => readGitFacts(directory, out));
      this.#readDetail = localDetails(directory);
    }
    if (this.#facts === undefined || this.#readDetail === undefined) return this.#facts;
    for (const [name, detail] of Object.entries(gitDetails)) {
      if (!names.has(name) || this.#asked.has(detail)) continue;
      const whole = await this.#readDetail(detail);
      this.#asked.add(detail);
      if (whole.length > GIT_MESSAGE_LENGTH_MAX)
        warn?.(`\`git.${name}\` is truncated to ${GIT_MESSAGE_LENGTH_MAX} characters`);
      const value = whole.slice(0, GIT_MESSAGE_LENGTH_MAX).toWellFormed();
      if (value !== '') this.#facts = { ...this.#facts, [detail]: value };
    }
    return this.#facts;
  }

  /**
   * Returns the default branch, or ''. Unlike `git.default-branch`, it needs no `origin/HEAD`.
   * @throws GitFailure
   */
  async defaultBranch(): Promise<string> {
    const { known, directory } = this.#init;
    if (known === undefined && directory !== null) return await localDefaultBranch(directory);
    return known?.defaultBranch ?? (await this.#readDetail?.('defaultBranch')) ?? '';
  }
}
