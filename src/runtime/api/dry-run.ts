/** What a run would do if it were submitted now. */

export interface DryRunModule {
  /** The display name of the module or item. */
  readonly name: string;
  /**
   * `unknown` means that it cannot be decided before a dependency has run, or before a node has
   * resolved the module's images or packages.
   */
  readonly action: 'run' | 'reuse' | 'skip' | 'fail' | 'unknown';
  readonly reason: string;
  /** The name of the module in the pipeline, which its items share. */
  readonly module: string;
}

export interface DryRun {
  /** The name of the pipeline. */
  readonly name: string;
  /** A module whose list is known has one entry for each item. */
  readonly modules: readonly DryRunModule[];
}

export interface DryRunOptions {
  /** Whether the node resolves `packages`, which can take a while. The default is true. */
  readonly resolve?: boolean;
}
