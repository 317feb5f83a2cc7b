/** Sends the requests of the webhook receiver and of people about a followed repository. */
import type { RunRecord } from '../../src/core/cell/state/state.ts';
import type { Row } from '../../src/core/cell/tables/table.ts';
import { knownRef, repositoryOf } from '../../src/features/repositories/core/known-refs.ts';
import { findingOfBuild } from '../../src/features/repositories/runtime/findings.ts';
import { manualPush } from '../../src/features/repositories/runtime/manual-push.ts';
import type { ClientRequest } from '../../src/protocol/messages.ts';
import type { BuildEvent, Revision } from '../../src/records/automation/repository.ts';
import type { Cluster } from '../cluster.ts';
import type { SimNode } from '../sim-node.ts';
import type { Push } from './forge.ts';
import { MAIN } from './pipeline-file.ts';

export const TRIGGER = 'app';

export class RepositoryClient {
  /** The request keys of the runs that somebody has tried to cancel. */
  readonly cancelled = new Set<string>();
  readonly #cluster: Cluster;
  readonly #approved: Set<string>;
  /** Only some forges name the commit that a push to a pull request has replaced. */
  readonly #showsPullRequestPushes: boolean;
  #writes = 0;

  /** @param approved Receives the commits that somebody has tried to approve. */
  constructor(cluster: Cluster, approved: Set<string>) {
    this.#cluster = cluster;
    this.#approved = approved;
    this.#showsPullRequestPushes = cluster.random.fork('webhook').chance(0.5);
  }

  deliver(node: SimNode, push: Push): void {
    const row = triggerOn(node);
    if (row === undefined) return;
    const { process, runtime } = node.incarnation!;
    const { revision, before } = push;
    const isUpdate = before !== '' && before !== revision.commit;
    const hasBefore = !revision.pullRequest || (isUpdate && this.#showsPullRequestPushes);
    const changes = [{ revision, ...(hasBefore && { before: { commit: before } }) }];
    const request = { type: 'revisions', ...targetOf(row), from: 'delivery', changes } as const;
    if (push.delivery === 'none') push.delivery = 'sent';
    process.run(() =>
      runtime.request(request, (_error, reply) => {
        if (reply === undefined || (reply.type === 'skipped' && reply.reason === 'changed')) return;
        this.#cluster.line('forge', `${node.name} acknowledged ${revision.ref} ${revision.commit}`);
        push.delivery = 'acknowledged';
      }),
    );
  }

  /** Does what `skein trigger run` does. The simulator cannot await the real method. */
  build(node: SimNode, listed: Revision, event: BuildEvent): void {
    const row = triggerOn(node);
    if (row === undefined) return;
    const { process, runtime } = node.incarnation!;
    const target = targetOf(row);
    const known = knownRef(node.replica!.state, row, listed.ref);
    const request = {
      trigger: { ...target, id: row.id },
      settings: repositoryOf(row)!,
      event,
      revision: { ...listed, commit: '' },
      ...manualPush(known, listed),
    };
    const manual = { id: `build ${++this.#writes}`, event, hasOwnParams: false };
    this.#cluster.repositories!(node, process).prepare(request, (prepared) => {
      if (prepared instanceof Error) return;
      const found = findingOfBuild(prepared, listed.ref === MAIN);
      const basis = { ...target, manual, previous: known.commit };
      runtime.request({ type: 'build', ...basis, ...found }, () => undefined);
    });
  }

  review(node: SimNode, { number: run, spec }: RunRecord, verb: 'approve' | 'reject'): void {
    if (verb === 'approve') this.#approved.add(spec.git!.commit);
    const answer = { verb, name: 'approve', values: {}, by: 'ada' } as const;
    sendAboutRun(node, { type: 'answer', run, ...answer, write: `review ${++this.#writes}` });
  }

  cancel(node: SimNode, { number: run, requestKey }: RunRecord): void {
    this.cancelled.add(requestKey);
    sendAboutRun(node, { type: 'cancel', run, reason: '', write: `cancel ${++this.#writes}` });
  }

  rerun(node: SimNode, { number: run }: RunRecord): void {
    const requestKey = `rerun ${++this.#writes}`;
    sendAboutRun(node, { type: 'rerun', run, requestKey, failedOnly: false, modules: [] });
  }
}

function triggerOn({ replica }: SimNode): Row | undefined {
  return replica?.state.tables.triggers.rows.get(TRIGGER)?.[0];
}

function targetOf({ id, versions }: Row): { name: string; row: string; version: string } {
  return { name: TRIGGER, row: id, version: versions[0].id };
}

function sendAboutRun({ incarnation, runtime }: SimNode, request: ClientRequest): void {
  const cell = runtime?.cell;
  // A run's number means another run in another cell.
  incarnation?.process.run(() =>
    incarnation.runtime.request(
      request,
      () => undefined,
      () => incarnation.runtime.cell !== cell,
    ),
  );
}
