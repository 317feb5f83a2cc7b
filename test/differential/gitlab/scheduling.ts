/**
 * GitLab's rules for starting a job, and the named cases in which gitlab-ci-local departs from them.
 * Paths are in GitLab's repository. The rules are those of app/services/ci/process_build_service.rb
 * and lib/gitlab/ci/status/composite.rb.
 */

/** A job of the pipeline, as gitlab-ci-local has resolved it. Each combination of a matrix is a job. */
export interface PlannedJob {
  readonly name: string;
  readonly when: string;
  readonly allowFailure: boolean | { readonly exit_codes: number | readonly number[] };
  readonly played: boolean;
  readonly hasNeeds: boolean;
  /** The jobs that it needs, or else those of all earlier stages. */
  readonly upstream: readonly PlannedJob[];
}

/** `blocked` is a required manual job that nobody has played, or a job that waits for one. */
export type Status = 'succeeded' | 'tolerated' | 'failed' | 'skipped' | 'blocked';
export type Statuses = ReadonlyMap<PlannedJob, Status>;

/** Returns whether GitLab runs a job, or else its status. */
export function decide(job: PlannedJob, statuses: Statuses): 'run' | 'skipped' | 'blocked' {
  const before = new Set(job.upstream.map((other) => statuses.get(other)));
  if (job.hasNeeds && before.has('skipped')) return job.when === 'always' ? 'run' : 'skipped';
  if (before.has('blocked')) return 'blocked';
  if (job.when === 'always') return 'run';
  if (before.has('failed') !== (job.when === 'on_failure')) return 'skipped';
  if (job.when !== 'manual' || job.played) return 'run';
  return job.allowFailure === true ? 'skipped' : 'blocked';
}

export function statusAfter({ allowFailure }: PlannedJob, exitCode: number): Status {
  if (exitCode === 0) return 'succeeded';
  if (typeof allowFailure === 'boolean') return allowFailure ? 'tolerated' : 'failed';
  return [allowFailure.exit_codes].flat().includes(exitCode) ? 'tolerated' : 'failed';
}

interface Departure {
  readonly name: string;
  /** Whether it explains that gitlab-ci-local has `started` the job, or not, and GitLab does the opposite. */
  applies(job: PlannedJob, started: boolean, statuses: Statuses): boolean;
}

const DEPARTURES: readonly Departure[] = [
  {
    // "Types of manual jobs" in doc/ci/jobs/job_control.md. gitlab-ci-local passes it.
    name: 'a blocking manual job stops the pipeline',
    applies: (job, started, statuses) => started && decide(job, statuses) === 'blocked',
  },
  {
    // "allow_failure:exit_codes" in doc/ci/yaml/_index.md. gitlab-ci-local continues after any code.
    name: 'only the listed exit codes are tolerated',
    applies: (job, _started, statuses) =>
      job.upstream.some(
        (other) => typeof other.allowFailure === 'object' && statuses.get(other) === 'failed',
      ),
  },
  {
    // "allow_failure" in doc/ci/yaml/_index.md. Without `rules`, gitlab-ci-local's default is false.
    name: 'a manual job may fail by default',
    applies: (job, _started, statuses) =>
      ancestors(job).some(
        (other) => other.when === 'manual' && statuses.get(other) === 'tolerated',
      ),
  },
  {
    // "when" in doc/ci/yaml/_index.md. gitlab-ci-local never starts a job behind one that it has not run.
    name: 'a skipped job counts as finished',
    applies: (job, started, statuses) =>
      !started && ancestors(job).some((other) => statuses.get(other) === 'skipped'),
  },
  {
    // `status_of_previous_jobs` in app/services/ci/pipeline_processing/atomic_processing_service.rb.
    // gitlab-ci-local also counts the failures of indirect dependencies.
    name: 'only direct needs count',
    applies: (job, _started, statuses) =>
      ancestors(job).some(
        (other) => !job.upstream.includes(other) && statuses.get(other) === 'failed',
      ),
  },
];

/** "needs" in doc/ci/yaml/_index.md allows this. gitlab-ci-local rejects the whole pipeline. */
export const NEEDS_UNPLAYED = 'a job may need a manual job that nobody plays';

/**
 * Returns the name of the first departure in a run of gitlab-ci-local, or undefined if it ran the same
 * jobs as GitLab would. Throws if it departs in a way that has no name.
 *
 * @param jobs The jobs, each after its upstream jobs.
 * @param exitCodes The exit codes of the jobs that ran, by name.
 */
export function findDeparture(
  jobs: readonly PlannedJob[],
  exitCodes: ReadonlyMap<string, number>,
): string | undefined {
  const statuses = new Map<PlannedJob, Status>();
  for (const job of jobs) {
    const decision = decide(job, statuses);
    const exitCode = exitCodes.get(job.name);
    const started = exitCode !== undefined;
    if (started !== (decision === 'run')) {
      const departure = DEPARTURES.find((each) => each.applies(job, started, statuses));
      if (departure !== undefined) return departure.name;
      throw new Error(
        `No known rule explains why gitlab-ci-local ${started ? 'ran' : 'skipped'} ${job.name}`,
      );
    }
    statuses.set(job, decision === 'run' ? statusAfter(job, exitCode!) : decision);
  }
  return undefined;
}

function ancestors(job: PlannedJob): PlannedJob[] {
  return job.upstream.flatMap((other) => [other, ...ancestors(other)]);
}
