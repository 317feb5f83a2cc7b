/** Implements the methods of `TriggerApi` for followed repositories, on any node. */
import { eventOf } from '../core/build-queue.ts';
import { standInRun } from '../../triggers/core/occasions/stand-ins.ts';
import { isRevision } from '../core/report.ts';
import type { Reply } from '../../../core/cell/spec/types.ts';
import { SkeinError, isSkeinError } from '../../../errors.ts';
import type {
  FollowedRepository,
  PreparedBuild,
  Repositories,
  RepositoryListing,
} from '../../../ports/repositories.ts';
import type { ClientRequest } from '../../../protocol/messages.ts';
import { isMergeQueueRef, type Revision } from '../../../records/automation/repository.ts';
import { NAME_LENGTH_MAX } from '../../../records/limits.ts';
import type { WriteOptions } from '../../../runtime/api/requests.ts';
import type {
  FollowDefinition,
  ManualBuild,
  PutTriggerOptions,
  ReportAnswer,
  ReportRequest,
  TriggerApi,
  TriggerView,
} from '../../../runtime/api/triggers.ts';
import { ClusterClient, STRONG } from '../../../runtime/client/cluster-client.ts';
import { promised } from '../../../runtime/client/promised.ts';
import type { NodeRuntime } from '../../../runtime/node-runtime.ts';
import {
  baselineReport,
  fileOf,
  finding,
  findingOfBuild,
  inPieces,
  readListing,
  type Report,
} from './findings.ts';
import { lastPassed } from '../core/last-passed.ts';
import { manualPush } from './manual-push.ts';

const MANUAL_ATTEMPTS_MAX = 3;

type Abandonable = Pick<WriteOptions, 'isAbandoned'>;

export class RepositoryApi {
  readonly #runtime: NodeRuntime;
  readonly #triggers: TriggerApi;

  constructor(runtime: NodeRuntime, triggers: TriggerApi) {
    this.#runtime = runtime;
    this.#triggers = triggers;
  }

  async follow(
    name: string,
    { on, by, listing, warnings }: FollowDefinition,
    options: PutTriggerOptions,
  ): Promise<TriggerView> {
    const trigger = await this.#triggers.put(name, { on, by, spec: standInRun(name) }, options);
    const settings = on.repository;
    // Another edit has overtaken this one, and records its own baseline.
    if (trigger.on.repository?.url !== settings.url) return trigger;
    const found =
      listing ??
      (await this.#list({ trigger, settings }).catch((error: unknown) => error as Error));
    const baseline = baselineReport(readListing(found, settings));
    await this.#report(
      trigger,
      { ...baseline, ...(warnings && { file: fileOf(warnings) }) },
      options,
    );
    return this.#triggers.get(trigger.id);
  }

  async report(request: ReportRequest): Promise<ReportAnswer> {
    const { trigger, revisions, before = '?' } = request;
    if (!revisions.every(isRevision)) throw invalid('a reported revision is not valid');
    const isUsable = revisions.length === 1 && /^[0-9a-f]{1,64}$/.test(before);
    const order = isUsable && { before: { commit: before.replace(/^0+$/, '') } };
    const changes = revisions.map((revision) => ({ revision, ...order }));
    return this.#report(trigger, { from: 'delivery', changes }, request);
  }

  async #report(
    { name, id: row, version }: ReportRequest['trigger'],
    report: Report,
    options: Abandonable,
  ): Promise<ReportAnswer> {
    let answer: ReportAnswer = 'known';
    for (const piece of inPieces(report)) {
      const reply = await this.#send({ type: 'revisions', name, row, version, ...piece }, options);
      if (reply.type !== 'skipped') answer = 'queued';
      else if (reply.reason === 'changed' || reply.reason === 'removed') return reply.reason;
    }
    return answer;
  }

  /** Starts over if the trigger is edited, or the ref gets another run, while the commit is fetched. */
  async build(request: ManualBuild, occasion: string): Promise<Reply> {
    for (let attempt = 1; ; attempt++) {
      const trigger = await this.#triggers.get(request.trigger);
      const reply = await this.#buildOnce(trigger, request, occasion);
      if (reply.type !== 'skipped' || reply.reason !== 'changed') return reply;
      if ((request.version ?? trigger.version) !== trigger.version) return reply;
      if (attempt === MANUAL_ATTEMPTS_MAX)
        throw invalid(
          `the repository of trigger ${trigger.name} kept changing while it was fetched; try again`,
        );
    }
  }

  async #buildOnce(trigger: TriggerView, request: ManualBuild, occasion: string): Promise<Reply> {
    const { name, id, on } = trigger;
    const { version = trigger.version, params = {}, by } = request;
    if (on.repository === undefined) throw invalid(`trigger ${name} follows no repository`);
    const repository = { trigger, settings: on.repository };
    const listing = await this.#list(repository);
    const wanted = request.ref?.replace(/^push:/, '');
    const listed = findRevision(listing, wanted);
    const { ref, pullRequest } = listed;
    const known = await new ClusterClient(this.#runtime).read(
      'knownRef',
      { name, id, ref },
      STRONG,
    );
    const event = pullRequest || wanted !== request.ref ? eventOf(listed) : 'manual';
    const manual = { id: occasion, event, hasOwnParams: Object.keys(params).length > 0 };
    let found = finding(listed, 'listed');
    if (pullRequest?.isFork !== true) {
      const push = manualPush(known, listed);
      // This node's own state may lag, which at worst gives an earlier commit that passed.
      const state = this.#runtime.replica?.state;
      // The listing is older than `known`, so the fetch finds the commit.
      const revision = { ...listed, commit: '' };
      const prepared = await this.#call<PreparedBuild>((port, done) =>
        port.prepare(
          {
            ...repository,
            event,
            revision,
            ...push,
            passed: state && lastPassed(state, id, listed),
            params,
            schedules: on.schedule,
            expectMs: on.expectMs,
          },
          done,
        ),
      );
      // The parameters may be at fault, so only the user gets the error.
      if (prepared.outcome.type === 'invalid' && manual.hasOwnParams)
        throw new SkeinError('PIPELINE_INVALID', prepared.outcome.problem);
      found = findingOfBuild(prepared, ref === `refs/heads/${listing.defaultBranch}`);
    } else if (manual.hasOwnParams)
      throw invalid('a pull request from a fork runs only with the registered parameters');
    const basis = { name, row: id, version, manual, previous: known.commit };
    return this.#send({ type: 'build', ...basis, ...found, ...(by && { by }) }, request);
  }

  #list(repository: FollowedRepository): Promise<RepositoryListing> {
    return this.#call<RepositoryListing>((port, done) => port.list(repository, done));
  }

  async #call<Result>(
    begin: (port: Repositories, done: (result: Result | Error) => void) => unknown,
  ): Promise<Result> {
    const { repositories } = this.#runtime.context.ports;
    if (repositories === undefined) throw invalid('this node cannot read repositories');
    const result = await new Promise<Result | Error>(
      (resolve) => void begin(repositories, resolve),
    );
    if (!(result instanceof Error)) return result;
    throw isSkeinError(result) ? result : new SkeinError('SOURCE_FETCH_FAILED', result.message);
  }

  #send(
    request: Extract<ClientRequest, { type: 'revisions' | 'build' }>,
    { isAbandoned }: Abandonable,
  ): Promise<Reply> {
    return promised<Reply>(undefined, (done) => this.#runtime.request(request, done, isAbandoned));
  }
}

function invalid(message: string): SkeinError {
  return new SkeinError('REQUEST_INVALID', message);
}

/** Only a listed ref is built, so that no name can pass a fork's commit off as a branch. */
function findRevision(
  { defaultBranch, refs, pullRequests }: RepositoryListing,
  given = '',
): Revision {
  const isDefault = given === '' || given === 'HEAD';
  if (isDefault && defaultBranch === '') throw invalid('the repository has no default branch yet');
  const wanted = isDefault ? `refs/heads/${defaultBranch}` : given;
  const names = wanted.startsWith('refs/')
    ? [wanted]
    : [`refs/heads/${wanted}`, `refs/tags/${wanted}`];
  const found = [...refs, ...(pullRequests instanceof Error ? [] : pullRequests)].filter(
    ({ ref, pullRequest }) =>
      names.includes(ref) ||
      (pullRequest !== undefined &&
        !isMergeQueueRef(ref) &&
        wanted === `pull/${pullRequest.number}`),
  );
  if (found.length === 1) return found[0]!;
  const quoted = JSON.stringify(wanted.slice(0, NAME_LENGTH_MAX));
  if (found.length > 1)
    throw invalid(`${quoted} is ambiguous; use ${found.map(({ ref }) => ref).join(' or ')}`);
  if (pullRequests instanceof Error && wanted.startsWith('pull/'))
    throw new SkeinError('SOURCE_FETCH_FAILED', pullRequests.message);
  throw invalid(
    `the repository has no branch, tag or open pull request ${quoted}; give a name or pull/NUMBER`,
  );
}
