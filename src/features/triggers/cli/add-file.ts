/** `skein trigger add FILE`, for one pipeline or for all tasks of a file. This file has the compiler. */
import { resolve } from 'node:path';
import { uploading } from '../../../cli/client/submission/uploading.ts';
import type { Session } from '../../../cli/command.ts';
import { loadSource, pipelineSource } from '../../../cli/commands/run.ts';
import { line } from '../../../cli/io.ts';
import type { writeOptions } from '../../../cli/options.ts';
import { oneLine } from '../../../cli/output/format.ts';
import { unplaceableWarnings } from '../../../cli/output/unplaceable-lines.ts';
import { givenParams } from '../../../cli/params.ts';
import { TRIGGER_PATH_LENGTH_MAX } from '../../../core/cell/spec/limits.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { usageError } from '../../../errors.ts';
import { runWarnings } from '../../../pipeline/check/warnings.ts';
import { compileRegistration, type Registration } from '../../../pipeline/compile/registration.ts';
import { checkTriggerName } from '../../../pipeline/compile/trigger-name.ts';
import { exportedTasks, parseTaskPath } from '../../../pipeline/exported-tasks.ts';
import type { Bundle } from '../../../pipeline/files/bundles/bundler-output.ts';
import type { SharedGitFacts } from '../../../pipeline/git/reader.ts';
import { loadPipeline } from '../../../pipeline/load.ts';
import type { Pipeline } from '../../../pipeline/model.ts';
import type { TriggerJson, TriggerSummaryJson } from '../http/trigger-views.ts';
import { CopiedFiles, type AddFlags } from './copied-files.ts';
import { reviewRegistration } from './review-registration.ts';
import {
  changeNotes,
  keptFileNotes,
  listTriggers,
  nameTaken,
  olderJobNotes,
  otherProject,
  outcomeText,
  triggerBefore,
} from './trigger-changes.ts';
import { causesOf, nextSentence } from './trigger-text.ts';
import { isOtherProject, projectOf } from './project.ts';
import type { Json } from '../../../core/cell/spec/types.ts';
import { submittedTaskOf } from '../../../core/cell/spec/submitted-task.ts';
import { refuseFile } from '../../../pipeline/text/problems.ts';

type AddSession = Session<typeof writeOptions> & {
  readonly flags: AddFlags & { readonly waiting?: boolean | undefined };
};

/** A trigger that is compiled and whose files are uploaded. */
interface Prepared {
  readonly name: string;
  readonly pipeline: Pipeline;
  readonly before: TriggerJson | undefined;
  readonly registration: Registration;
  /** The marks of the file's project. A pipeline from standard input has none. */
  readonly project: string[] | undefined;
  readonly copied: CopiedFiles;
}

/** What the tasks of one deployment find out only once. */
interface Shared {
  readonly taskBundles: Map<string, Bundle>;
  readonly sharedGit: SharedGitFacts;
  /** The marks of projects, by the path of a file. */
  readonly projects: Map<string, Promise<string[]>>;
  triggers?: Promise<readonly TriggerSummaryJson[]>;
}

function nothingShared(): Shared {
  return { taskBundles: new Map(), sharedGit: new Map(), projects: new Map() };
}

export async function addFile(session: AddSession, file: string): Promise<TriggerJson[]> {
  const { io, flags, print } = session;
  const pipeline = await loadSource(io, await pipelineSource(io, file, flags));
  const prepared = await prepare(session, pipeline, file);
  const { name, before, copied } = prepared;
  const added = await register(session, prepared, file);
  const lines = [`${outcomeText(before, added)}. ${nextSentence(added)}`];
  if (file !== '-') lines.push(await copied.save(io, pipeline, added, flags, parseTaskPath(file)));
  print(added, name, lines.join('\n'));
  for (const note of notesOf(session, before, added)) line(io.stderr, note);
  return [added];
}

/** Compiles every task before it registers any, so that a mistake in one deploys nothing. */
export async function addAllTasks(session: AddSession, file: string): Promise<TriggerJson[]> {
  const { io, flags, print } = session;
  if (
    (flags.name ?? flags.id ?? flags.param ?? flags.paramsFile ?? parseTaskPath(file)) !== undefined
  )
    throw usageError(
      '--all cannot be combined with #TASK, --name, --id or parameters',
      'To add one task with its own settings, run `skein trigger add FILE#TASK` without --all.',
    );
  const all: Prepared[] = [];
  const tasks = await exportedTasks(resolve(io.cwd, file));
  for (const { unusedOn } of tasks) if (unusedOn !== undefined) refuseFile(file, unusedOn);
  const shared = nothingShared();
  for (const { pipeline } of tasks)
    all.push(await prepare(session, await loadPipeline(pipeline), file, shared));
  // New tasks go first, because the new code of the others may start them.
  all.sort((a, b) => Number(a.before !== undefined) - Number(b.before !== undefined));
  const triggers: TriggerJson[] = [];
  const lines: string[] = [];
  for (const prepared of all) {
    const { name, pipeline, before, copied } = prepared;
    const added = await register(session, prepared, file).catch((error: unknown) => {
      const done = triggers.map((trigger) => trigger.name).join(', ') || 'none';
      line(io.stderr, `The deployment stopped at ${name}. Deployed so far: ${done}.`);
      throw error;
    });
    triggers.push(added);
    const keepsOnlyKeys = added.on.keepKeysMs !== undefined && causesOf(added).join() === 'manual';
    const next = pipeline.on === undefined || keepsOnlyKeys ? '' : ` ${nextSentence(added)}`;
    lines.push(`${outcomeText(before, added)}.${next}`);
    await copied.save(io, pipeline, added, flags, { file, task: name });
    for (const note of notesOf(session, before, added)) line(io.stderr, `${name}: ${note}`);
  }
  print({ triggers }, triggers.map(({ name }) => name).join('\n'), lines.join('\n'));
  return triggers;
}

function notesOf(
  { flags }: AddSession,
  before: TriggerJson | undefined,
  added: TriggerJson,
): string[] {
  if (before === undefined) return [];
  return [...changeNotes(before, added), ...olderJobNotes(added, flags.waiting !== false)];
}

async function prepare(
  { io, client, flags }: AddSession,
  pipeline: Pipeline,
  file: string,
  shared = nothingShared(),
): Promise<Prepared> {
  const { taskBundles, sharedGit, projects } = shared;
  const { name = pipeline.name, id } = flags;
  checkTriggerName(name);
  const typed = await givenParams(flags, io);
  shared.triggers ??= listTriggers(client);
  const before = await triggerBefore(client, name, id, shared.triggers);
  if (before?.on.repository && flags.name === undefined) throw nameTaken(before);
  const path = resolve(io.cwd, pipeline.origin.file);
  const project =
    file === '-' ? undefined : await getOrCreate(projects, path, () => projectOf(path));
  const isForeign = before && project && (await isOtherProject(before, project));
  if (isForeign && flags.name === undefined) throw otherProject(before, flags.all === true);
  const kept =
    before && !before.on.repository && !isForeign ? keptParams(before, pipeline, typed) : {};
  for (const note of keptFileNotes(kept)) line(io.stderr, note);
  const given = { ...kept, ...typed };
  const doubts: string[] = [];
  const copied = new CopiedFiles();
  const compiled = await uploading(io, client, (place, meter) =>
    compileRegistration(pipeline, given, {
      place: copied.watching(place),
      directory: io.cwd,
      taskBundles,
      sharedGit,
      onSource: (progress) => meter.source(progress),
      onDoubt: (doubt) => void doubts.push(doubt),
    }),
  );
  const registration = await reviewRegistration(client, compiled, {
    name,
    isSkipping: flags.skipUnplaceable === true,
    warn: (warning) => line(io.stderr, `warning: ${oneLine(warning)}`),
  });
  for (const warning of unplaceableWarnings(registration.spec)) line(io.stderr, warning);
  for (const doubt of runWarnings(registration.spec, doubts)) line(io.stderr, `warning: ${doubt}`);
  return { name, pipeline, before, registration, project, copied };
}

/** Returns the values that were given to a trigger, for its parameters that are now omitted. */
function keptParams(
  { params, given }: TriggerJson,
  pipeline: Pipeline,
  typed: object,
): Record<string, Json> {
  const names = given.filter(
    (name) => Object.hasOwn(pipeline.params, name) && !Object.hasOwn(typed, name),
  );
  return Object.fromEntries(names.map((name) => [name, params[name]!]));
}

function register(
  { io, write, flags: { id, waiting } }: AddSession,
  { name, pipeline, registration, project }: Prepared,
  file: string,
): Promise<TriggerJson> {
  const path =
    file === '-'
      ? undefined
      : resolve(io.cwd, pipeline.origin.file).slice(-TRIGGER_PATH_LENGTH_MAX);
  // The default is sent too, because a node of 0.7.0 has the other one.
  const isTask = submittedTaskOf(registration.spec) !== undefined;
  const body = { name, id, ...registration, path, project, waiting: waiting ?? isTask };
  return write('POST /api/v1/triggers', { body });
}
