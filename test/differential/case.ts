/** The contract between the differential harness and a CI system that it tests the importer against. */
import type { Trace } from './trace.ts';

/** One generated workflow and the circumstances in which it runs. It must be plain JSON. */
export interface Case {
  /** The content of the repository by path. */
  readonly files: Readonly<Record<string, string>>;
  /** The path of the file to import. */
  readonly workflow: string;
  /** What is checked out. The default branch is `main`. */
  readonly ref: { readonly kind: 'branch' | 'tag'; readonly name: string };
  /** The values for `skein run -p`. Those that the imported pipeline does not declare are dropped. */
  readonly params: Readonly<Record<string, string>>;
  /** For each job, the jobs whose trace lines must all come before its own. */
  readonly needs: Readonly<Record<string, readonly string[]>>;
  /** The manual jobs that a person starts, by their parameter `run-JOB` or their approvals `JOB-…`. */
  readonly played?: readonly string[];
}

/** Where a reference tool runs a case. */
export interface Place {
  /** The git checkout of the case. */
  readonly checkout: string;
  /** An empty directory outside the checkout. */
  readonly scratch: string;
  /** The file that the steps must see as `$TRACE`. */
  readonly traceFile: string;
}

export interface System<C extends Case = Case> {
  /** The command that prints the version of the reference tool, which is part of the cache key. */
  readonly version: readonly [string, ...string[]];
  /** The variables that a workflow may read without defining them. The reference tool leaves them unset. */
  readonly unset?: readonly string[];
  generate(seed: number): C;
  /** Runs the case in the reference tool. Throws if the tool cannot run it. */
  runReference(given: C, place: Place): Promise<Trace>;
  /**
   * Returns the rule of the vendor's manual that explains why Skein's trace rightly differs from the
   * reference tool's, or undefined if there is none.
   */
  explain?(given: C, reference: Trace, skein: Trace): string | undefined;
}
