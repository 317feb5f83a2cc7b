/** `skein trigger`: manages schedules and other triggers. The compiler is imported on demand. */
import { PIPELINE_ARGUMENT, printDetached } from '../../../cli/commands/run.ts';
import type { Json } from '../../../core/cell/spec/types.ts';
import { SkeinError, usageError } from '../../../errors.ts';
import type { TriggerJson } from '../http/trigger-views.ts';
import type { Client } from '../../../client/client.ts';
import { checkLogs, followOptionsOf, followRun } from '../../../cli/client/following/follow.ts';
import { line, type CliIo } from '../../../cli/io.ts';
import { oneLine } from '../../../cli/output/format.ts';
import { isHumanReadable } from '../../../cli/output/output.ts';
import { givenParams } from '../../../cli/params.ts';
import { backfillCommand, latestBackfillText } from './backfill.ts';
import {
  addRepository,
  fetchingWriter,
  refuseRepositoryOptions,
  repositoryOptions,
} from '../../repositories/cli/trigger-repository.ts';
import { describeTrigger, nextSentence, skipSentence, triggerColumns } from './trigger-text.ts';
import { defineCommand } from '../../../cli/command.ts';
import { followOptions, paramOptions, readOptions, writeOptions } from '../../../cli/options.ts';
import { uploading } from '../../../cli/client/submission/uploading.ts';
import { warnIfUndone } from '../../../cli/client/writes/undone-write.ts';
import { localOrigin, warnOfEdits } from './copied-files.ts';
import { askTasks } from '../../../cli/client/waits/active-runs.ts';
import { shellQuote } from '../../../core/text/shell-quote.ts';

const TRIGGER_ARGUMENT = { trigger: 'The name or ID of a trigger' };
const SCHEDULE_HELP =
  'For a run at 03:00 every night, put `on: { schedule: [{ cron: "0 3 * * *", timezone: Europe/Berlin }] }` in the pipeline file. Add `source: .` if it needs the scripts in its directory.';

const add = defineCommand({
  usage: 'add [file]',
  summary: 'Add a pipeline or a repository as a trigger, or update one',
  details: [
    SCHEDULE_HELP,
    'The cluster stores the pipeline with its parameters, source files and bundles as they are now. After changing any of them, add the pipeline again; on this machine, `trigger run`, `list` and `view` warn of edited files. No time of the past fires.',
    'With --repo instead of a file, each push, tag and pull request runs the pipeline of its own commit. Adding it again replaces its settings, but keeps omitted parameters and approvers.',
  ],
  arguments: { file: PIPELINE_ARGUMENT },
  reference: 'src/features/triggers/cli/trigger-add.md',
  examples: [
    ['Register a pipeline', 'skein trigger add backup.yaml'],
    ['Register it twice', 'skein trigger add backup.yaml --name photos -p path=/srv/photos'],
    ['Deploy all tasks of a file', 'skein trigger add jobs.ts --all'],
    ['Let accepted jobs keep their code', 'skein trigger add jobs.ts --all --no-waiting'],
    ['Follow a repository', 'skein trigger add --repo https://github.com/team/app.git'],
  ],
  options: {
    '--name <name>':
      "Set the trigger's name; the default is that of the pipeline or the repository",
    '--all': 'Add each task that a TypeScript file exports, under its own name',
    '--waiting': "Give a task's new code to its unfinished jobs and to reruns; this is the default",
    '--no-waiting': "Keep the code of a task's accepted jobs and their reruns",
    '--id <id>': 'Select the trigger to update, if a merge left several with the same name',
    '--skip-unplaceable':
      'Skip the modules and matrix items that no node of the cluster can run now, instead of waiting',
    ...paramOptions,
    ...repositoryOptions,
    ...writeOptions,
  },
  async run(session, file) {
    if (file === undefined && session.flags.all === true)
      throw usageError(
        '--all needs a file of tasks',
        'For example: skein trigger add jobs.ts --all',
      );
    if (file === undefined && session.flags.waiting === true)
      throw usageError(
        '--waiting applies only to a file of tasks',
        'For example: skein trigger add jobs.ts --all --waiting',
      );
    if (file === undefined) return addRepository(session);
    refuseRepositoryOptions(session.flags);
    const { addAllTasks, addFile } = await import('./add-file.ts');
    const added = await (session.flags.all === true ? addAllTasks : addFile)(session, file);
    for (const trigger of added) await warnOfDayRule(session.io, trigger);
  },
});

const remove = defineCommand({
  usage: 'rm <trigger>',
  alias: 'remove',
  summary: 'Remove a trigger; its runs continue',
  arguments: TRIGGER_ARGUMENT,
  examples: [['Remove a trigger', 'skein trigger rm backup']],
  options: writeOptions,
  async run({ io, client, write, flags, print }, trigger) {
    const removed = await write('DELETE /api/v1/triggers/{trigger}', { trigger });
    const undone = await warnIfUndone(
      { io, flags },
      `The trigger ${trigger} exists again`,
      async () => {
        const { triggers } = await client.call('GET /api/v1/triggers');
        return triggers.some((one) => one.name === trigger);
      },
    );
    print(removed, trigger, undone ?? `Removed the trigger ${oneLine(trigger)}`);
  },
});

const list = defineCommand({
  usage: 'list',
  alias: 'ls',
  summary: 'List the triggers with their last and next times',
  examples: [['List the triggers', 'skein trigger list']],
  options: readOptions,
  async run({ io, client, flags, printList }) {
    const whole = await client.call('GET /api/v1/triggers');
    printList({
      whole,
      rows: whole.triggers,
      columns: triggerColumns(whole.triggers),
      name: ({ name, id, sameName }) => (sameName.length === 0 ? name : id),
      empty: 'No triggers. Add one with `skein trigger add FILE`.',
    });
    if (!isHumanReadable(flags.output)) return;
    const skips = whole.triggers.flatMap((trigger) => skipSentence(trigger) ?? []);
    if (skips.length > 0) line(io.stdout, `\n${skips.join('\n')}`);
    for (const trigger of whole.triggers) await warnOfEdits(io, trigger);
  },
});

const view = defineCommand({
  usage: 'view <trigger>',
  summary: "Show a trigger's next times, its recent runs and why times were skipped",
  arguments: TRIGGER_ARGUMENT,
  reference: [
    'The command shows the next five times, the last 25 runs with their file, branch or tag, and the last 25 skipped times.',
  ],
  examples: [['Show a trigger', 'skein trigger view backup']],
  options: { '--pipeline': 'Print the registered pipeline file', ...readOptions },
  async run({ io, client, flags, print }, trigger) {
    if (flags.pipeline === true) {
      const stored = await storedPipeline(client, trigger);
      const text = stored.authored ?? stored.text;
      if (isHumanReadable(flags.output)) io.stdout.writeData(`${text.trimEnd()}\n`);
      else print(stored, trigger, text);
      return;
    }
    const found = await client.call('GET /api/v1/triggers/{trigger}', { trigger });
    const { runs } = isHumanReadable(flags.output)
      ? await client.call('GET /api/v1/runs', { query: { name: found.pipeline } })
      : { runs: [] };
    print(found, found.name, () => describeTrigger(found, runs));
    const backfill = isHumanReadable(flags.output) ? await latestBackfillText(client, trigger) : '';
    if (backfill !== '') line(io.stdout, `\n${backfill}`);
    await warnOfDayRule(io, found);
    if (isHumanReadable(flags.output)) await warnOfEdits(io, found);
  },
});

const run = defineCommand({
  usage: 'run <trigger>',
  summary: 'Start a run of a trigger now, and follow it',
  details: [
    'It also works while the trigger is paused. Exit codes are those of `skein run`.',
    '`--ref push:NAME` runs a branch or tag as if it had been pushed, and replaces that commit status.',
  ],
  arguments: TRIGGER_ARGUMENT,
  examples: [
    ['Run it once with another parameter', 'skein trigger run backup -p keep=30'],
    ['Run a branch of a followed repository', 'skein trigger run app --ref release/2'],
  ],
  options: {
    '--ref <name>': 'Run this branch, tag or pull/NUMBER of a followed repository',
    ...followOptions,
    ...paramOptions,
    ...writeOptions,
  },
  async run({ io, client, write, flags }, trigger) {
    checkLogs(flags);
    const given = await givenParams(flags, io);
    const found = await client.call('GET /api/v1/triggers/{trigger}', { trigger });
    const { on } = found;
    if (isHumanReadable(flags.output)) await warnOfEdits(io, found);
    // Only a commit's pipeline knows the types, and its paths are those of the checkout.
    const params = on.repository ? given : await withUploadedFiles(io, client, trigger, given);
    const send = on.repository ? fetchingWriter(io, flags) : write;
    const accepted = await send('POST /api/v1/triggers/{trigger}:run', {
      trigger,
      body: { params, ref: flags.ref },
    });
    if (flags.detach === true) return printDetached(io, client, accepted, flags);
    return followRun(client, io, accepted.runId, {
      ...followOptionsOf(flags),
      ...localOrigin(io, found, flags),
    });
  },
});

const pause = defineCommand({
  usage: 'pause <trigger>',
  summary: 'Stop a trigger from starting runs',
  arguments: TRIGGER_ARGUMENT,
  examples: [['Pause a trigger', 'skein trigger pause backup --reason "new disk"']],
  options: { '--reason <text>': 'Record why the trigger is paused', ...writeOptions },
  async run({ io, client, write, flags, print }, trigger) {
    const paused = await write('POST /api/v1/triggers/{trigger}:pause', {
      trigger,
      body: { reason: flags.reason },
    });
    const undone = await warnIfUndone(
      { io, flags },
      `The trigger ${paused.name} is not paused`,
      () => paused.paused === null,
    );
    print(paused, paused.name, undone ?? `Paused the trigger ${paused.name}`);
    if (!isHumanReadable(flags.output) || undone !== undefined) return;
    const task = (await askTasks(client)).tasks.find(({ name }) => name === paused.name);
    if (task?.paused === null)
      line(
        io.stderr,
        `The task still accepts and runs jobs. To hold them: skein queue pause ${shellQuote(task.name)}`,
      );
  },
});

const resume = defineCommand({
  usage: 'resume <trigger>',
  summary: 'Resume a paused trigger; its kept deliveries run, but not the skipped times',
  arguments: TRIGGER_ARGUMENT,
  examples: [['Resume a trigger', 'skein trigger resume backup']],
  options: writeOptions,
  async run({ io, write, flags, print }, trigger) {
    const resumed = await write('POST /api/v1/triggers/{trigger}:resume', { trigger });
    const undone = await warnIfUndone(
      { io, flags },
      `The trigger ${resumed.name} is paused`,
      () => resumed.paused !== null,
    );
    const text = `Resumed the trigger ${resumed.name}. ${nextSentence(resumed)}`;
    print(resumed, resumed.name, undone ?? text);
  },
});

const dismiss = defineCommand({
  usage: 'dismiss <trigger>',
  summary: 'Dismiss missed times, bad signatures and other past problems of a trigger',
  details: [
    'The time allowed by `expect` starts again. A problem whose cause continues, such as an unwatched directory, stays until you fix it or pause the trigger.',
  ],
  arguments: TRIGGER_ARGUMENT,
  examples: [['Accept that a time was missed', 'skein trigger dismiss backup']],
  options: writeOptions,
  async run({ write, print }, trigger) {
    const found = await write('POST /api/v1/triggers/{trigger}:dismiss', { trigger });
    const remaining = (found.problems ?? []).map(({ message }) => `Remaining: ${oneLine(message)}`);
    print(
      found,
      found.name,
      [`Dismissed the past problems of the trigger ${found.name}.`, ...remaining].join('\n'),
    );
  },
});

export const triggerCommand = defineCommand({
  usage: 'trigger',
  alias: 'schedule',
  summary: 'Start runs for schedules, commits, webhooks or new files',
  details: [
    "A trigger is a pipeline that is stored in the cluster together with its files. The pipeline's `on` key says what starts it.",
    SCHEDULE_HELP,
  ],
  reference: 'src/features/triggers/cli/trigger.md',
  subcommands: [add, remove, list, view, run, backfillCommand, pause, resume, dismiss],
});

async function warnOfDayRule(io: CliIo, { on }: TriggerJson): Promise<void> {
  const { dayRuleWarnings } = await import('../../../core/schedule/day-rule.ts');
  for (const warning of dayRuleWarnings(on.schedule)) line(io.stderr, `warning: ${warning}`);
}

/** Returns the self-contained text of a trigger's pipeline, and the author's if that differs. */
async function storedPipeline(
  client: Client,
  trigger: string,
): Promise<{ readonly text: string; readonly authored: string | undefined }> {
  const { text, authored } = await client.call('GET /api/v1/triggers/{trigger}/pipeline', {
    trigger,
  });
  if (text !== null) return { text, authored: authored?.text };
  throw new SkeinError('RUN_SPEC_GONE', `The pipeline file of ${trigger} was not stored`, {
    hint: 'To change its parameters, add it again. A pipeline whose `modules` is a function is stored only in compiled form.',
  });
}

/** Uploads the files among the given parameters, and replaces their paths with references. */
async function withUploadedFiles(
  io: CliIo,
  client: Client,
  trigger: string,
  given: Readonly<Record<string, Json>>,
): Promise<Readonly<Record<string, Json>>> {
  if (Object.keys(given).length === 0) return given;
  const [{ loadPipeline }, { findParamFiles, paramNotices, putFiles }, { resolveParams }] =
    await Promise.all([
      import('../../../pipeline/load.ts'),
      import('../../../pipeline/files/params/submit-files.ts'),
      import('../../../pipeline/params/resolve.ts'),
    ]);
  const { text } = await storedPipeline(client, trigger);
  const pipeline = await loadPipeline({ text, directory: null, hasFiles: true });
  // The parameters that are not given keep their registered values.
  const specs = Object.entries(pipeline.params).map(
    ([name, spec]) => [name, { ...spec, required: false, default: null }] as const,
  );
  const values = resolveParams({ name: trigger, params: Object.fromEntries(specs) }, given);
  return uploading(io, client, async (place) => {
    const warn = (notice: string): void => line(io.stderr, `warning: ${notice}`);
    const found = await findParamFiles(pipeline, values, given, { place, directory: io.cwd, warn });
    for (const notice of paramNotices(found)) warn(notice);
    return { ...given, ...(await putFiles(found, place)) };
  });
}
