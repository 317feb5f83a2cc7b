/**
 * Validates the text of a pipeline without submitting it, and reports its problems, parameters and
 * predicted placement.
 */
import { conditionFieldsOf } from '../../core/cell/state/conditions.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { predictedSkips } from '../../core/plan/preview/predicted-skips.ts';
import { unplaceable, type OfferedNode } from '../../core/plan/explain/unplaceable.ts';
import { planWaves } from '../../core/plan/preview/waves.ts';
import { nextTimes } from '../../core/schedule/cron.ts';
import { isSkeinError, type SkeinError } from '../../errors.ts';
import { ignoredEventWarning } from '../../pipeline/compile/registration.ts';
import { suppliedParams, type PipelineOn } from '../../pipeline/fields/pipeline/on/on.ts';
import type { Pipeline } from '../../pipeline/model.ts';
import { isFileType } from '../../pipeline/params/given-files.ts';
import { withOverrides } from '../../pipeline/compile/policy.ts';
import { passthroughFieldsOf } from '../../records/module.ts';
import { assumedTools, withoutTools } from '../../executor/capabilities/assumed-tools.ts';
import type {
  PipelineCheckJson,
  PipelineParamJson,
  PipelineProblemJson,
} from '../views/pipelines.ts';
import { checked } from '../server/problem.ts';
import { checkBodySchema } from '../server/schemas.ts';
import { checkSize } from '../../io/submissions/check-size.ts';
import { loadText, type SubmissionStore } from '../../io/submissions/compile-text.ts';
import {
  CHECKED_STEPS_MAX,
  CHECKED_NAMES_MAX,
  CHECKED_PLANNED_MAX,
} from '../../io/submissions/limits.ts';
import { planOnCluster } from './cluster-plan.ts';
import { parseSubmission } from './read.ts';
import { previewFilesOf } from '../../io/submissions/sent-files.ts';
import { isSharePath } from '../../core/cell/spec/shares/share-path.ts';
import { compileWithKeptInput } from '../../pipeline/jobs/kept-input.ts';

const unread: PipelineCheckJson = {
  valid: false,
  problems: [],
  problemsCount: 0,
  name: '',
  params: [],
  modules: 0,
  waves: 0,
  steps: [],
  unplaced: [],
  assumedTools: [],
};

/**
 * Problems in the pipeline are returned in the result.
 * @throws SkeinError REQUEST_INVALID if the body itself is malformed.
 */
export async function checkPipelineText(
  body: Uint8Array,
  nodes: readonly OfferedNode[],
  place: SubmissionStore,
): Promise<PipelineCheckJson> {
  const submission = checked(checkBodySchema, parseSubmission(body), 'The body');
  const { pipeline: text, file = 'pipeline.yaml', params = {}, from, local } = submission;
  let known = unread;
  try {
    const loaded = await loadText(text, file, from, withoutChecksums(place), local !== undefined);
    const pipeline = withoutFileDefaults(loaded.pipeline);
    known = { ...unread, name: pipeline.name, params: paramsOf(pipeline) };
    if (pipeline.on) known = { ...known, on: causesOf(pipeline.on) };
    const sent = local && (await previewFilesOf(pipeline, local, place));
    if (sent && Object.keys(sent.sources).length > 0)
      known = { ...known, source: [...pipeline.source] };
    const options = { ...loaded.options, ...(sent && { sent }), isOnlySeen: true };
    const warnings = new Set<string>();
    const onTableWarning = (warning: string): void => void warnings.add(warning);
    const spec = await compileWithKeptInput(pipeline, params, { ...options, onTableWarning });
    checkSize(withOverrides(spec, submission));
    const skipped = predictedSkips(spec.modules);
    const { concurrency } = spec;
    return {
      ...known,
      valid: true,
      ...(warnings.size > 0 && { warnings: [...warnings] }),
      ...stepsOf(spec, skipped, nodes),
      ...placesOf(spec, skipped, nodes),
      ...(concurrency === undefined
        ? {}
        : {
            concurrency: {
              group: concurrency.group,
              cancelInProgress: concurrency.cancelInProgress,
            },
          }),
    };
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    if (error.code === 'FILES_NEEDED')
      return { ...known, needs: error.data['needs'] as NonNullable<PipelineCheckJson['needs']> };
    return { ...known, ...problemsOf(error) };
  }
}

/**
 * Marks file parameters with a default as required, because the default is a path on the author's
 * host.
 */
function withoutFileDefaults(pipeline: Pipeline): Pipeline {
  const params = Object.entries(pipeline.params).map(([name, spec]) => [
    name,
    isFileType(spec.type) && spec.default !== null && !isSharePath(String(spec.default))
      ? { ...spec, required: true }
      : spec,
  ]);
  return { ...pipeline, params: Object.fromEntries(params) as Pipeline['params'] };
}

/** A check runs after every edit in the web UI, so it must not read whole files. */
function withoutChecksums(place: SubmissionStore): SubmissionStore {
  const { shares } = place;
  if (shares === undefined) return place;
  const list: typeof shares.list = (queries) =>
    shares.list(queries.map((query) => ({ ...query, checksum: false })));
  return { ...place, shares: { ...shares, list } };
}

function causesOf(on: PipelineOn): NonNullable<PipelineCheckJson['on']> {
  const { schedule, webhook, files } = on;
  const warning = ignoredEventWarning(on);
  return {
    schedule: [...schedule],
    next: nextTimes(schedule, Date.now(), 3).map((at) => new Date(at).toISOString()),
    ...(webhook && { webhook: webhook.provider }),
    ...(files && { folder: files.path }),
    ...(warning && { warning }),
    // A schedule starts the run as it is registered, so it needs every value.
    supplied: schedule.length > 0 ? [] : [...suppliedParams(on)],
  };
}

function paramsOf({ params }: Pipeline): PipelineParamJson[] {
  return Object.entries(params).map(([name, { written, checksum: _checksum, ...spec }]) => ({
    name,
    ...spec,
    default: written ?? spec.default,
    enum: [...spec.enum],
  }));
}

function stepsOf(
  spec: RunSpec,
  skipped: ReadonlySet<number>,
  nodes: readonly OfferedNode[],
): Pick<PipelineCheckJson, 'modules' | 'waves' | 'steps'> {
  const { modules } = spec;
  const played =
    modules.length > CHECKED_PLANNED_MAX ? [] : planOnCluster(spec, nodes, undefined).modules;
  const waves = planWaves(modules);
  const steps: PipelineCheckJson['steps'] = [];
  for (const [wave, positions] of waves.entries())
    for (const position of positions.slice(0, CHECKED_STEPS_MAX - steps.length)) {
      const module = modules[position]!;
      const needs = module.needs.slice(0, CHECKED_NAMES_MAX).map((need) => modules[need]!.name);
      const { node = null, bytesToMove = 0 } = played[position] ?? {};
      const source = module.foreach?.source;
      steps.push({
        name: module.name,
        needs,
        wave: wave + 1,
        ...passthroughFieldsOf(module),
        ...conditionFieldsOf(module),
        ...(skipped.has(position) ? { skipped: true } : {}),
        ...(source === undefined
          ? {}
          : { items: source.type === 'list' ? source.values.length : null }),
        // The items of a `foreach` can run on any node with capacity, so no single node is
        // predicted.
        ...(node === null || source !== undefined ? {} : { node, bytesToMove }),
      });
    }
  return { modules: modules.length, waves: waves.length, steps };
}

function placesOf(
  spec: RunSpec,
  skipped: ReadonlySet<number>,
  nodes: readonly OfferedNode[],
): Pick<PipelineCheckJson, 'unplaced' | 'assumedTools'> {
  const modules = spec.modules.filter((_, position) => !skipped.has(position));
  const assumed = assumedTools(modules, nodes);
  const known = modules.map((module) => withoutTools(module, assumed));
  return {
    unplaced: unplaceable(known, nodes).map(({ modules: positions, text }) => ({
      modules: positions.slice(0, CHECKED_NAMES_MAX).map((position) => modules[position]!.name),
      count: positions.length,
      text,
    })),
    assumedTools: [...assumed],
  };
}

/** Converts an error in the pipeline, its parameters or the whole run to a list of problems. */
function problemsOf(error: SkeinError): Pick<PipelineCheckJson, 'problems' | 'problemsCount'> {
  const {
    problems,
    total,
    param = '',
    hint = '',
  } = error.data as {
    readonly problems?: readonly Partial<PipelineProblemJson>[];
    readonly total?: number;
    readonly param?: string;
    readonly hint?: string;
  };
  const listed = (problems ?? [{ param, message: error.message, hint }]).map(
    ({
      line = 0,
      column = 0,
      param: of = '',
      message = '',
      found = '',
      allowed = '',
      hint: remedy = '',
    }) => ({
      line,
      column,
      param: of,
      message,
      found,
      allowed,
      hint: remedy,
    }),
  );
  return { problems: listed, problemsCount: total ?? listed.length };
}
