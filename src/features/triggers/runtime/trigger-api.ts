/** Implements `TriggerApi` on any node. */
import { hasOneWatcher } from '../../../core/cell/spec/watched-directory.ts';
import { usesShares } from '../../../core/cell/spec/shares/uses-shares.ts';
import type { Reply, RunSpec } from '../../../core/cell/spec/types.ts';
import { needsNewer, unknownAt } from '../../../core/cell/spec/versioned-fields.ts';
import { clip } from '../../../core/cell/state/mutate.ts';
import { decodeValue, encodeValue } from '../../../core/cell/tables/values.ts';
import { Hasher } from '../../../core/lib/hash.ts';
import { scheduleProblem, withShortNames } from '../../../core/schedule/cron.ts';
import { fitWords } from '../../../core/text/phrase.ts';
import { SkeinError, isSkeinError } from '../../../errors.ts';
import type { ClientRequest } from '../../../protocol/messages.ts';
import { AUDIT_TEXT_LENGTH_MAX } from '../../../records/access.ts';
import {
  OCCASION_LENGTH_MAX,
  FIRED_SPEC_LENGTH_MAX,
} from '../../../records/automation/trigger-limits.ts';
import { triggerWriteFields, type OlderJobs } from '../../../records/automation/trigger.ts';
import { NAME_LENGTH_MAX } from '../../../records/limits.ts';
import type { ReadOptions, WriteOptions } from '../../../runtime/api/requests.ts';
import type {
  FireAnswer,
  FireRequest,
  FollowDefinition,
  JobsRequest,
  ManualBuild,
  PutTriggerOptions,
  ReportAnswer,
  ReportRequest,
  TriggerApi,
  TriggerDefinition,
  TriggerSummary,
  TriggerToStart,
  TriggerView,
} from '../../../runtime/api/triggers.ts';
import { audited, withTarget } from '../../../runtime/client/audited.ts';
import { ClusterClient, STRONG } from '../../../runtime/client/cluster-client.ts';
import { promised } from '../../../runtime/client/promised.ts';
import { writeId } from '../../../runtime/client/write-ids.ts';
import type { NodeRuntime } from '../../../runtime/node-runtime.ts';
import { RepositoryApi } from '../../repositories/runtime/repository-api.ts';
import { encodeRun, tooLarge } from './encode-run.ts';
import { skipMessage } from './views.ts';
import { submittedTaskOf } from '../../../core/cell/spec/submitted-task.ts';
import { sendInBatches } from '../../../runtime/client/job-batches.ts';

type Write = Extract<ClientRequest, { type: 'trigger' }>;

export class RuntimeTriggerApi implements TriggerApi {
  readonly #runtime: NodeRuntime;
  readonly #client: ClusterClient;
  readonly #repositories: RepositoryApi;

  constructor(runtime: NodeRuntime) {
    this.#runtime = runtime;
    this.#client = new ClusterClient(runtime);
    this.#repositories = new RepositoryApi(runtime, this);
  }

  async put(
    name: string,
    definition: TriggerDefinition,
    {
      id: row = '',
      expectedVersion,
      waiting = submittedTaskOf(definition.spec) !== undefined,
      ...options
    }: PutTriggerOptions = {},
  ): Promise<TriggerView> {
    const value = encodeDefinition(
      name,
      withWatcher(definition, this.#runtime.context.self),
      options.isAdmin ?? true,
      waiting,
    );
    if (usesShares(definition.spec) && definition.spec.origin === undefined)
      throw new SkeinError(
        'REQUEST_INVALID',
        `trigger ${name} cannot list its shares for each run, because it has no pipeline file`,
        { hint: 'Write the pipeline in YAML or JSON, and add it with `skein trigger add`.' },
      );
    await this.#gather(definition.spec);
    // The write ID leaves out the path and the default watcher, because a client may resend to
    // another node.
    const { path: _path, project: _project, ...portable } = definition;
    const sent = encodeDefinition(name, portable, false, waiting);
    const write = this.#writeId(options, ['put', name, row, sent, expectedVersion ?? 'any']);
    const condition = expectedVersion !== undefined && { expectedVersion };
    await this.#request(
      audited({ type: 'trigger', action: 'put', name, row, value, write, ...condition }, options),
      options,
      definition.spec,
    );
    return this.get(row || name);
  }

  list({ consistency = 'strong', ...options }: ReadOptions = {}): Promise<TriggerSummary[]> {
    return this.#client.read('triggers', null, { ...options, consistency });
  }

  async get(trigger: string, { consistency = 'strong' }: ReadOptions = {}): Promise<TriggerView> {
    return onlyOne(trigger, await this.#client.read('trigger', trigger, { consistency }));
  }

  async getToStart(trigger: string): Promise<TriggerToStart> {
    return onlyOne(trigger, await this.#client.read('triggerToStart', trigger, STRONG));
  }

  async olderJobs(id: string): Promise<OlderJobs | undefined> {
    return (await this.#client.read('olderJobs', id, STRONG))[0];
  }

  pause(
    trigger: string,
    options: WriteOptions & { readonly reason?: string; readonly by?: string } = {},
  ): Promise<TriggerView> {
    const reason = shortened(options.reason ?? '', OCCASION_LENGTH_MAX);
    const by = shortened(options.by ?? '', AUDIT_TEXT_LENGTH_MAX);
    return this.#change('pause', trigger, encodeValue('triggerPauses', { reason, by }), options);
  }

  resume(trigger: string, options: WriteOptions = {}): Promise<TriggerView> {
    return this.#change('resume', trigger, '', options);
  }

  async #change(
    action: Write['action'],
    trigger: string,
    value: string,
    options: WriteOptions,
  ): Promise<TriggerView> {
    const { name, id: row } = await this.get(trigger);
    const write = this.#writeId(options, [action, row]);
    const request = { type: 'trigger', action, name, row, value, write } as const;
    await this.#request(audited(request, withTarget(options, name)), options);
    return this.get(row);
  }

  async dismiss(trigger: string, options: WriteOptions = {}): Promise<TriggerView> {
    const found = await this.get(trigger);
    await this.#mark(found, 'dismissed', options);
    return this.get(found.id);
  }

  noteSignature(trigger: Pick<TriggerView, 'name' | 'id'>, isValid: boolean): Promise<void> {
    return this.#mark(trigger, isValid ? 'verified' : 'rejected', {});
  }

  #mark(
    { name, id: row }: Pick<TriggerView, 'name' | 'id'>,
    mark: Extract<ClientRequest, { type: 'triggerMark' }>['mark'],
    options: WriteOptions,
  ): Promise<void> {
    const write = this.#writeId(options, [mark, row]);
    const request = audited(
      { type: 'triggerMark', name, row, mark, write },
      withTarget(options, name),
    );
    return promised<void>(undefined, (done) =>
      this.#runtime.write(request, done, options.isAbandoned),
    );
  }

  async remove(trigger: string, options: WriteOptions = {}): Promise<void> {
    // The write ID uses the trigger as given, because a repeated request no longer finds it.
    const write = this.#writeId(options, ['remove', trigger]);
    const found = await this.#client.read('trigger', trigger, STRONG);
    if (found.length === 0 && (await this.#client.wasAccepted(write))) return;
    const { name, id: row } = onlyOne(trigger, found);
    await this.#request(
      audited({ type: 'trigger', action: 'remove', name, row, value: '', write }, options),
      options,
    );
  }

  async fire(request: FireRequest): Promise<FireAnswer> {
    const { trigger, version, occasion, file, fileTimes, withheld, push, by, job } = request;
    const spec = job === undefined ? request.spec : undefined;
    if (occasion.kind !== 'manual') this.#refuseInRehearsal();
    const encoded = spec === undefined ? '' : encodeRun(spec, FIRED_SPEC_LENGTH_MAX);
    // A large input gets its second copy before the job is accepted.
    const withFiles = job?.inputFile === undefined ? spec : request.spec;
    if (withFiles !== undefined) await this.#gather(withFiles);
    const fire: Extract<ClientRequest, { type: 'fire' }> = {
      type: 'fire',
      name: trigger.name,
      row: trigger.id,
      version,
      kind: occasion.kind,
      occasion: occasionId(occasion.id),
      spec: encoded,
      ...(file && { file }),
      ...(withheld && {
        withheld: { ...withheld, detail: fitWords(withheld.detail, OCCASION_LENGTH_MAX) },
      }),
      ...(by && { by }),
      ...(fileTimes && { fileTimes }),
      ...(push && { push }),
      ...(job && { job }),
      ...(request.parent !== undefined && { parent: request.parent }),
      ...(occasion.hasOwnId === true && { hasOwnId: true }),
    };
    return answerOf(await this.#request(fire, request, request.spec));
  }

  async fireJobs(request: JobsRequest): Promise<(FireAnswer | SkeinError | undefined)[]> {
    const { trigger, version, by } = request;
    const head = {
      type: 'fireJobs',
      name: trigger.name,
      row: trigger.id,
      version,
      ...(by && { by }),
    } as const;
    const all = request.jobs.map(({ key, job }) => ({ occasion: occasionId(key), job }));
    const outcomes = await sendInBatches(this.#runtime, all, (jobs) =>
      this.#request({ ...head, jobs }, request),
    );
    return outcomes.map((one) => (one === undefined || isSkeinError(one) ? one : answerOf(one)));
  }

  follow(
    name: string,
    definition: FollowDefinition,
    options: PutTriggerOptions = {},
  ): Promise<TriggerView> {
    return this.#repositories.follow(name, definition, options);
  }

  async report(request: ReportRequest): Promise<ReportAnswer> {
    this.#refuseInRehearsal();
    return this.#repositories.report(request);
  }

  async build(request: ManualBuild): Promise<FireAnswer> {
    const occasion = occasionId(request.requestKey ?? this.#runtime.context.newWriteId());
    return answerOf(await this.#repositories.build(request, occasion));
  }

  #refuseInRehearsal(): void {
    if (this.#runtime.context.init.isRehearsal === true)
      throw new SkeinError(
        'REQUEST_INVALID',
        'this node rehearses a restore, and fires no triggers',
        {
          status: 409,
          hint: 'Start the trigger by hand with `skein trigger run`.',
        },
      );
  }

  #writeId({ requestKey }: WriteOptions, operation: readonly string[]): string {
    return writeId(requestKey ?? this.#runtime.context.newWriteId(), ['trigger', ...operation]);
  }

  /** Stores the files of a run, as a submit does. */
  #gather(spec: RunSpec): Promise<void> {
    return promised(undefined, (done) => this.#runtime.gather(spec, (error) => done(error)));
  }

  #request(
    request: Extract<ClientRequest, { type: 'trigger' | 'fire' | 'fireJobs' }>,
    { isAbandoned, isAdmin = true }: WriteOptions,
    spec?: RunSpec,
  ): Promise<Reply> {
    const sent = request.type === 'trigger' && isAdmin ? { ...request, isAdmin } : request;
    return promised<Reply>(undefined, (done) =>
      this.#runtime.request(sent, done, isAbandoned),
    ).catch((error: unknown) => {
      if (isSkeinError(error, 'UNAUTHORISED'))
        throw new SkeinError(error.code, error.message, {
          hint: 'Ask an admin to make the change.',
        });
      const feature =
        isSkeinError(error, 'VERSION_MISMATCH') && spec && unknownAt(this.#runtime.cellLevel, spec);
      throw feature ? needsNewer(feature) : error;
    });
  }
}

function answerOf(reply: Reply): FireAnswer {
  if (reply.type === 'run')
    return { outcome: reply.duplicate ? 'duplicate' : 'fired', runId: reply.runId };
  if (reply.type !== 'skipped')
    throw new SkeinError('REQUEST_INVALID', `unexpected reply ${reply.type} to a trigger`);
  const { reason, detail } = reply;
  return { outcome: 'skipped', reason, message: skipMessage(reason, detail) };
}

/** Makes `node` watch the directory of a file trigger that names no node, labels or share. */
function withWatcher(definition: TriggerDefinition, node: string): TriggerDefinition {
  const { on } = definition;
  if (on.files === undefined || !hasOneWatcher(on.files)) return definition;
  return { ...definition, on: { ...on, files: { ...on.files, node: on.files.node || node } } };
}

function onlyOne<T extends TriggerToStart>(trigger: string, found: readonly T[]): T {
  const quoted = JSON.stringify(trigger.slice(0, NAME_LENGTH_MAX));
  if (found.length === 1) return found[0]!;
  if (found.length === 0)
    throw new SkeinError('REQUEST_INVALID', `there is no trigger ${quoted}`, {
      status: 404,
      hint: 'Run `skein trigger list` to see the triggers.',
    });
  throw new SkeinError(
    'REQUEST_INVALID',
    `${found.length} triggers are named ${quoted} since a merge: ${found.map(({ id }) => id).join(', ')}`,
    { status: 409, hint: 'Use the ID instead of the name, and remove the one you do not need.' },
  );
}

function shortened(text: string, lengthMax: number): string {
  return clip(text.toWellFormed(), lengthMax);
}

/** Fits any text into an occasion's ID. The digest keeps long texts distinct. */
export function occasionId(text: string): string {
  if (text !== '' && text.length <= OCCASION_LENGTH_MAX && text.isWellFormed()) return text;
  const digest = new Hasher().text(text).hex();
  return `${shortened(text, OCCASION_LENGTH_MAX - digest.length - 1)}#${digest}`;
}

/**
 * Validates a trigger, and encodes it as the value of its row.
 * @throws SkeinError REQUEST_INVALID, REQUEST_TOO_LARGE
 */
export function encodeDefinition(
  name: string,
  definition: TriggerDefinition,
  byAdmin = false,
  waiting = false,
): string {
  if (name === '' || name.length > NAME_LENGTH_MAX || !name.isWellFormed())
    throw new SkeinError(
      'REQUEST_INVALID',
      `the name of a trigger must have 1 to ${NAME_LENGTH_MAX} characters`,
    );
  const by = shortened(definition.by, AUDIT_TEXT_LENGTH_MAX);
  const schedules = definition.on.schedule.map((one) => ({
    ...one,
    cron: withShortNames(one.cron),
  }));
  const on = { ...definition.on, schedule: schedules };
  // A definition that is made from a view has the mark of the version that it replaces.
  const { byAdmin: _earlier, ...given }: TriggerDefinition & { byAdmin?: unknown } = definition;
  const value = encodeValue('triggers', {
    ...given,
    ...(byAdmin && { byAdmin }),
    ...(waiting && { waiting: { edit: 0 } }),
    on,
    by,
    spec: encodeRun(definition.spec),
  });
  if (value.length > triggerWriteFields.value.max) throw tooLarge(value.length);
  if (decodeValue('triggers', value) === undefined)
    throw new SkeinError('REQUEST_INVALID', `the settings of trigger ${name} are out of range`);
  for (const schedule of schedules) {
    const problem = scheduleProblem(schedule);
    if (problem !== undefined) throw new SkeinError('REQUEST_INVALID', problem);
  }
  return value;
}
