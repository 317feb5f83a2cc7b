/** The cgroups of one supervisor. Their names begin like the marks of its processes. */
import type { CgroupTree, JobHead } from '../../shared/messages.ts';
import { CACHE_BYTES_MAX, Cgroup } from './cgroup.ts';
import { childrenOf, removeGroup } from './files.ts';
import { limitsOf, type Limits } from './limits.ts';

/** The groups that one launcher creates in advance. */
export interface ReservedCgroups {
  /** The start of their paths. */
  readonly prefix: string;
  /** The launcher may reuse a group while its peak memory is less than this many bytes. */
  readonly reusablePeak: number;
  /** Removes those that no execution has. */
  readonly release: () => void;
}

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

  /**
   * Returns the group for an execution or a pooled process. Its first process creates it.
   * @param isOneCommand Whether no other process will enter it, so that a launcher may lend its own.
   */
  create(head: Pick<JobHead, 'cpu' | 'memory'>, isOneCommand = false): Cgroup {
    return new Cgroup({
      directory: `${this.#tree.directory}/${this.#newName()}`,
      limits: this.limitsOf(head),
      takesPrepared: isOneCommand || !this.#reusesGroups,
      used: this.#used,
    });
  }

  /** Only a low peak shows that a command has left neither page cache nor an OOM kill behind. */
  get #reusesGroups(): boolean {
    const { hasPeak, controllers } = this.#tree;
    return !this.#enforcesLimits && (hasPeak || !controllers.includes('memory'));
  }

  reserve(): ReservedCgroups {
    const { directory } = this.#tree;
    const name = `${this.#newName()}-`;
    return {
      prefix: `${directory}/${name}`,
      reusablePeak: this.#reusesGroups ? CACHE_BYTES_MAX : 0,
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
