/** The request to follow a repository, and its answer. */
import type { Forge, RepositorySettings } from '../../../records/automation/repository.ts';
import type { Schedule } from '../../../records/automation/trigger.ts';
import type { TriggerView } from '../../../runtime/api.ts';

/** The options of `skein trigger add --repo`, with the same defaults. */
export interface FollowRequest extends Partial<Omit<RepositorySettings, 'forge'>> {
  readonly url: string;
  /** @default the last part of `url` */
  readonly name?: string;
  /** Selects one of several triggers with this name. */
  readonly id?: string;
  /** Replaces a trigger for another file only if the repository lacks that file. */
  readonly ifFileMissing?: boolean;
  readonly forge?: Forge['kind'];
  readonly forgeApi?: string;
  readonly schedule?: readonly Schedule[];
  /** The longest time without a successful run, after which the trigger is overdue. */
  readonly expectMs?: number;
}

export interface Followed {
  readonly trigger: TriggerView;
  readonly check: {
    /** The default branch, or '' if the repository has none. */
    readonly branch: string;
    /** Whether the pipeline file on that branch compiles. */
    readonly isValid: boolean;
    /** What will not work, and why. */
    readonly warnings: readonly string[];
  };
  /** Where this node receives the deliveries, if there is a webhook. */
  readonly hookUrl?: string;
}
