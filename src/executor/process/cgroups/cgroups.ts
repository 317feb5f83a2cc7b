/** The cgroups of one supervisor. Their names begin like the marks of its processes. */
import type { CgroupTree, JobHead } from '../../shared/messages.ts';
import { Cgroup } from './cgroup.ts';
import { childrenOf, removeGroup } from './files.ts';
import { limitsOf, type Limits } from './limits.ts';

export class Cgroups {
  readonly #tree: CgroupTree;
  readonly #prefix: string;
  readonly #enforcesLimits: boolean;
  /** The directories that belong to a `Cgroup`. */
  readonly #used = new Set<string>();
  #named = 0;

  /** @param markPrefix The start of SKEIN_EXECUTION for all processes of the supervisor. */
  constructor(tree: CgroupTree, markPrefix: string, enforcesLimits: boolean) {
    this.#tree = tree;
    this.#prefix = namePrefixOf(markPrefix);
    this.#enforcesLimits = enforcesLimits;
  }

  /** Returns undefined unless limits are enforced. */
  limitsOf(head: Pick<JobHead, 'cpu' | 'memory'>): Limits | undefined {
    return this.#enforcesLimits ? limitsOf(head, this.#tree.total) : undefined;
  }

  /** Returns the group for an execution or a pooled process. Its first process creates it. */
  create(head: Pick<JobHead, 'cpu' | 'memory'>): Cgroup {
    return new Cgroup(
      `${this.#tree.directory}/${this.#newName()}`,
      this.limitsOf(head),
      this.#used,
    );
  }

  /**
   * Reserves names for the groups that a launcher creates in advance.
   * @returns The start of their paths, and a function that removes those that no execution took.
   */
  reserve(): { readonly prefix: string; readonly release: () => void } {
    const { directory } = this.#tree;
    const name = `${this.#newName()}-`;
    return {
      prefix: `${directory}/${name}`,
      release: () => {
        for (const group of childrenOf(directory, name))
          if (!this.#used.has(group)) void removeGroup(group);
      },
    };
  }

  #newName(): string {
    return `${this.#prefix}${++this.#named}`;
  }
}

/**
 * Kills and removes the groups of the supervisors whose marks start with `markPrefix`. Resolves to
 * whether all are gone.
 */
export async function sweepCgroups(
  tree: CgroupTree | undefined,
  markPrefix: string,
): Promise<boolean> {
  const groups = tree === undefined ? [] : childrenOf(tree.directory, namePrefixOf(markPrefix));
  return (await Promise.all(groups.map(removeGroup))).every(Boolean);
}

function namePrefixOf(markPrefix: string): string {
  return markPrefix.replaceAll('/', '-');
}
