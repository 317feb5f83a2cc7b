/**
 * Runs cases in gitlab-ci-local. This file is the main module of a child process without a network,
 * which handles many cases, because starting the tool costs more than running a workflow.
 */
import { rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { parse } from 'yaml';
import type { Place } from '../case.ts';
import { readLines, type Trace } from '../trace.ts';
import { WORKFLOW_PROBE, type GitLabCase } from './generate.ts';
import { loadHandler, type Handler, type LocalJob } from './local-api.ts';
import {
  decide,
  findDeparture,
  NEEDS_UNPLAYED,
  statusAfter,
  type PlannedJob,
  type Status,
} from './scheduling.ts';

export interface Request {
  readonly given: GitLabCase;
  readonly place: Place;
}

export type Response = { readonly trace: Trace } | { readonly error: string };

let loaded: Promise<Handler> | undefined;

process.on('message', (request: Request) => {
  void run(request).then(
    (trace) => process.send!({ trace } satisfies Response),
    (error: unknown) => process.send!({ error: String(error) } satisfies Response),
  );
});

/**
 * Lets gitlab-ci-local run the pipeline. If its scheduler departs from GitLab's in a known way, the
 * pipeline runs again, and each of the tool's jobs is started by GitLab's rules instead.
 */
async function run({ given, place }: Request): Promise<Trace> {
  const handler = await (loaded ??= loadHandler(place.scratch));
  writeFileSync(join(place.checkout, given.workflow), given.referenceText);
  const options = optionsFor(given, place);
  const parsed: LocalJob[] = [];
  await handler({ ...options, list: true }, parsed);
  // gitlab-ci-local takes the variables of `workflow:rules`, but runs the pipeline whatever they say.
  if (parsed.some(({ name, when }) => name === WORKFLOW_PROBE && when === 'never'))
    return { lines: [], result: 'succeeded', correction: '`workflow:rules` can forbid a pipeline' };
  const jobs = plan(given, parsed);
  const exitCodes = new Map<string, number>();
  let correction: string | undefined = NEEDS_UNPLAYED;
  if (!jobs.some(needsUnplayed)) {
    const ran: LocalJob[] = [];
    await handler(
      { ...options, manual: jobs.filter(({ played }) => played).map(({ name }) => name) },
      ran,
    );
    for (const { name, preScriptsExitCode } of ran)
      if (preScriptsExitCode !== null) exitCodes.set(name, preScriptsExitCode);
    correction = findDeparture(jobs, exitCodes);
  }
  if (correction !== undefined)
    for (const path of [place.traceFile, join(place.checkout, '.gitlab-ci-local')])
      rmSync(path, { recursive: true, force: true });
  const statuses = new Map<PlannedJob, Status>();
  for (const job of jobs) {
    const decision = decide(job, statuses);
    if (decision === 'run' && correction !== undefined) {
      const local = parsed.find(({ name }) => name === job.name)!;
      await local.start();
      exitCodes.set(job.name, local.preScriptsExitCode!);
    }
    statuses.set(job, decision === 'run' ? statusAfter(job, exitCodes.get(job.name)!) : decision);
  }
  return {
    lines: readLines(place.traceFile).map(withGitLabNames),
    result:
      (['blocked', 'failed'] as const).find((status) => [...statuses.values()].includes(status)) ??
      'succeeded',
    ...(correction !== undefined && { correction }),
  };
}

/** gitlab-ci-local knows no tag pipelines, so their variables are given as doc/ci/variables/predefined_variables.md defines them. */
function optionsFor({ ref, hasArtifacts }: GitLabCase, place: Place): object {
  const isTag = ref.kind === 'tag';
  const tagVariables = [
    `CI_COMMIT_TAG=${ref.name}`,
    `CI_COMMIT_REF_NAME=${ref.name}`,
    `CI_COMMIT_REF_SLUG=${ref.name.replaceAll('.', '-')}`,
  ];
  return {
    cwd: relative(process.cwd(), place.checkout),
    home: place.scratch,
    variable: [`TRACE=${place.traceFile}`, ...(isTag ? tagVariables : [])],
    unsetVariable: isTag ? ['CI_COMMIT_BRANCH'] : [],
    shellIsolation: hasArtifacts,
    artifactsToSource: false,
    jsonSchemaValidation: false,
  };
}

/** Returns the jobs that are in the pipeline, each after its upstream jobs. */
function plan(given: GitLabCase, parsed: readonly LocalJob[]): PlannedJob[] {
  const { stages = ['build', 'test', 'deploy'] } = parse(given.referenceText, {
    logLevel: 'silent',
  }) as { stages?: string[] };
  const position = ({ stage }: LocalJob): number => ['.pre', ...stages, '.post'].indexOf(stage);
  const present = parsed.filter(({ name, when }) => name !== WORKFLOW_PROBE && when !== 'never');
  const planned = new Map<LocalJob, PlannedJob>();
  const visit = (job: LocalJob): PlannedJob => {
    const known = planned.get(job);
    if (known !== undefined) return known;
    const { name, when, needs, jobData } = job;
    const upstream = present
      .filter(
        (other) =>
          needs?.some((need) => need.job === other.baseName) ?? position(other) < position(job),
      )
      .map(visit);
    const optional =
      jobData.when === 'manual' && !('rules' in jobData) && jobData.allow_failure === undefined;
    const allowFailure = optional || job.allowFailure;
    const played = given.played.includes(job.baseName);
    planned.set(job, { name, when, allowFailure, played, hasNeeds: needs !== null, upstream });
    return planned.get(job)!;
  };
  for (const job of present) visit(job);
  return [...planned.values()];
}

function needsUnplayed({ hasNeeds, upstream }: PlannedJob): boolean {
  return hasNeeds && upstream.some(({ when, played }) => when === 'manual' && !played);
}

/** GitLab's names are `job 1/2` and `job: [a, b]` (doc/ci/jobs/job_control.md); gitlab-ci-local's are `job: [1/2]` and `job: [a,b]`. */
function withGitLabNames(line: string): string {
  return line.replace(/: \[(\d\/\d)\]>/, ' $1>').replace(/(: \[\w+,)(\w+\]>)/, '$1 $2');
}
