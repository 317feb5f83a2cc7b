/** Chooses the runs to repair, for the command line and the web UI. */

interface Failure {
  readonly runId: string;
  readonly submittedAt: string | null;
  readonly failureId?: string | undefined;
}

/**
 * Keeps only the newest of the runs that share a failure ID. Otherwise a rerun that fails at once
 * would be followed by another one for the same job.
 */
export function newestFailures<Run extends Failure>(runs: readonly Run[]): Run[] {
  const newest = new Map<string, Run>();
  for (const run of runs) {
    const id = run.failureId ?? run.runId;
    const other = newest.get(id);
    // ISO times in UTC sort as text.
    if (other === undefined || (run.submittedAt ?? '') > (other.submittedAt ?? ''))
      newest.set(id, run);
  }
  return [...newest.values()];
}
