/** Implements the commands of `skein trigger`. The compiler is imported on demand. */
import { join } from 'node:path';
import type { Json } from '../../../core/cell/spec/types.ts';
import { SkeinError } from '../../../errors.ts';
import { Uploads } from '../../../io/blobs/uploads.ts';
import type { TriggerJson, TriggerListJson } from '../../../http/automation/trigger-views.ts';
import type { TriggerPipelineJson, TriggerRemovedJson } from '../../../http/automation/triggers.ts';
import type { RunListJson } from '../../../http/views/run-lists.ts';
import type { AcceptedJson } from '../../../http/views/runs.ts';
import { cacheRoot } from '../../../io/paths.ts';
import { checkTriggerName } from '../../../pipeline/compile/trigger-name.ts';
import type { Client } from '../../client/client.ts';
import { checkLogs, followRun } from '../../client/follow.ts';
import { newRequestKey } from '../../client/request-key.ts';
import { sendWrite, type WriteFlags } from '../../client/write.ts';
import { clientFor } from '../../command.ts';
import { exitCodes, type ExitCode } from '../../exit-codes.ts';
import { line, type CliIo } from '../../io.ts';
import { oneLine } from '../../output/format.ts';
import { isHumanReadable, printList, printOne, type Format } from '../../output/output.ts';
import { UploadMeter } from '../../output/upload-meter.ts';
import { givenParams, type ParamFlags } from '../../params.ts';
import { remoteBlobStore } from '../blob.ts';
import { loadSource, pipelineSource, printDetached, sendSpec } from '../run.ts';
import { describeTrigger, nextSentence, triggerColumns } from './trigger-text.ts';

export interface Flags extends WriteFlags {
  readonly output: Format;
}

export interface AddFlags extends Flags, ParamFlags {
  readonly name?: string;
  readonly id?: string;
}

export interface ViewFlags extends Flags {
  readonly pipeline?: boolean;
}

export interface RunFlags extends Flags, ParamFlags {
  readonly detach?: boolean;
  readonly logs?: boolean;
}

export interface PauseFlags extends Flags {
  readonly reason?: string;
}

const TRIGGERS = '/api/v1/triggers';

function pathOf(trigger: string): string {
  return `${TRIGGERS}/${encodeURIComponent(trigger)}`;
}

/** Calls `use` with a place to upload files to, and shows the progress. */
async function uploading<T>(
  io: CliIo,
  client: Client,
  use: (place: Uploads, meter: UploadMeter) => Promise<T>,
): Promise<T> {
  const meter = new UploadMeter(io);
  const place = new Uploads(remoteBlobStore(client, meter), join(cacheRoot(io.env), 'files'));
  return use(place, meter).finally(() => meter.end());
}

export async function add(io: CliIo, file: string, flags: AddFlags): Promise<ExitCode> {
  const pipeline = await loadSource(io, await pipelineSource(io, file, flags));
  const { name = pipeline.name, id, requestKey } = flags;
  checkTriggerName(name);
  const given = await givenParams(flags, io);
  const [{ compileRegistration }, { runWarnings }] = await Promise.all([
    import('../../../pipeline/compile/registration.ts'),
    import('../../../pipeline/check/warnings.ts'),
  ]);
  const client = clientFor(io, flags);
  const { triggers } = await client.get<TriggerListJson>(TRIGGERS);
  const doubts: string[] = [];
  const registration = await uploading(io, client, (place, meter) =>
    compileRegistration(pipeline, given, {
      place,
      directory: io.cwd,
      onSource: (progress) => meter.source(progress),
      onDoubt: (doubt) => void doubts.push(doubt),
    }),
  );
  for (const doubt of runWarnings(registration.spec, doubts)) line(io.stderr, `warning: ${doubt}`);
  const added = await sendSpec(registration.spec, (spec) => {
    const body = { name, id, ...registration, spec };
    return sendWrite<TriggerJson>(io, client, TRIGGERS, { body, requestKey });
  });
  const before = triggers.find((trigger) => trigger.id === added.id);
  const outcome =
    before === undefined
      ? `Added the trigger ${name}`
      : before.version === added.version
        ? `The trigger ${name} is unchanged`
        : `Updated the trigger ${name}`;
  printOne(io, flags.output, added, name, () => `${outcome}. ${nextSentence(added)}`);
  return exitCodes.ok;
}

export async function list(io: CliIo, flags: Flags): Promise<ExitCode> {
  const whole = await clientFor(io, flags).get<TriggerListJson>(TRIGGERS);
  printList(io, flags.output, {
    whole,
    rows: whole.triggers,
    columns: triggerColumns(whole.triggers),
    name: ({ name, id, sameName }) => (sameName.length === 0 ? name : id),
    empty: 'No triggers. Add one with `skein trigger add FILE`.',
  });
  return exitCodes.ok;
}

export async function view(io: CliIo, trigger: string, flags: ViewFlags): Promise<ExitCode> {
  const client = clientFor(io, flags);
  if (flags.pipeline === true) {
    const text = await pipelineText(client, trigger);
    if (isHumanReadable(flags.output)) io.stdout.writeData(`${text.trimEnd()}\n`);
    else printOne(io, flags.output, { text }, trigger, () => text);
    return exitCodes.ok;
  }
  const found = await client.get<TriggerJson>(pathOf(trigger));
  const { runs } = isHumanReadable(flags.output)
    ? await client.get<RunListJson>(`/api/v1/runs?name=${encodeURIComponent(found.pipeline)}`)
    : { runs: [] };
  printOne(io, flags.output, found, found.name, () => describeTrigger(found, runs));
  return exitCodes.ok;
}

async function pipelineText(client: Client, trigger: string): Promise<string> {
  const { text } = await client.get<TriggerPipelineJson>(`${pathOf(trigger)}/pipeline`);
  if (text !== null) return text;
  throw new SkeinError('RUN_SPEC_GONE', `The pipeline file of ${trigger} was not stored`, {
    hint: 'A TypeScript pipeline is stored only in compiled form. To change its parameters, add it again.',
  });
}

export async function run(io: CliIo, trigger: string, flags: RunFlags): Promise<ExitCode> {
  checkLogs(flags);
  const client = clientFor(io, flags);
  const params = await withUploadedFiles(io, client, trigger, await givenParams(flags, io));
  const accepted = await sendWrite<AcceptedJson>(io, client, `${pathOf(trigger)}:run`, {
    body: { params },
    requestKey: flags.requestKey,
  });
  if (flags.detach === true) return printDetached(io, accepted, flags.output);
  const following = { format: flags.output, logs: flags.logs };
  return followRun(client, io, accepted.runId, following);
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
      import('../../../pipeline/files/submit-files.ts'),
      import('../../../pipeline/params/resolve.ts'),
    ]);
  const text = await pipelineText(client, trigger);
  const pipeline = await loadPipeline({ text, directory: null, hasFiles: true });
  // The parameters that are not given keep their registered values.
  const specs = Object.entries(pipeline.params).map(
    ([name, spec]) => [name, { ...spec, required: false, default: null }] as const,
  );
  const values = resolveParams({ name: trigger, params: Object.fromEntries(specs) }, given);
  return uploading(io, client, async (place) => {
    const found = await findParamFiles(pipeline, values, given, { place, directory: io.cwd });
    for (const notice of paramNotices(found)) line(io.stderr, `warning: ${notice}`);
    return { ...given, ...(await putFiles(found, place)) };
  });
}

export async function pause(io: CliIo, trigger: string, flags: PauseFlags): Promise<ExitCode> {
  const { reason, requestKey } = flags;
  const path = `${pathOf(trigger)}:pause`;
  const write = { body: { reason }, requestKey };
  const paused = await sendWrite<TriggerJson>(io, clientFor(io, flags), path, write);
  printOne(io, flags.output, paused, paused.name, () => `Paused the trigger ${paused.name}`);
  return exitCodes.ok;
}

export async function resume(io: CliIo, trigger: string, flags: Flags): Promise<ExitCode> {
  const path = `${pathOf(trigger)}:resume`;
  const write = { requestKey: flags.requestKey };
  const resumed = await sendWrite<TriggerJson>(io, clientFor(io, flags), path, write);
  const describe = (): string => `Resumed the trigger ${resumed.name}. ${nextSentence(resumed)}`;
  printOne(io, flags.output, resumed, resumed.name, describe);
  return exitCodes.ok;
}

export async function remove(io: CliIo, trigger: string, flags: Flags): Promise<ExitCode> {
  const removed = await clientFor(io, flags).delete<TriggerRemovedJson>(pathOf(trigger), {
    headers: { 'idempotency-key': flags.requestKey ?? newRequestKey(io.now()) },
  });
  printOne(io, flags.output, removed, trigger, () => `Removed the trigger ${oneLine(trigger)}`);
  if (removed.warning !== undefined)
    line(io.stderr, `warning: ${oneLine(removed.warning.message)}`);
  return exitCodes.ok;
}
