/**
 * Checks a followed repository against what happened on its forge.
 *
 * @invariant S190 A commit of a followed repository runs at most once for each push of it to a ref,
 *   and for each new base of its pull request.
 * @invariant S191 A fork's commit is fetched and run only after its approval, it requires an
 *   isolating node, and only a granted branch gets a secret.
 * @invariant S192 With `overlap: queue` or `replace`, no commit's effects begin after those of a
 *   newer commit of its branch. Reruns, and manual builds in a partition, have no order.
 * @invariant L40 An acknowledged delivery, and the last commit of a polled ref, has a run or a
 *   recorded reason. A fork's commit may give way to a newer one without either.
 * @invariant L41 In the end, the forge's status of each commit agrees with its runs.
 */
import { ISOLATION_TOOL } from '../../../src/core/cell/spec/builtin-tools.ts';
import { progressOf } from '../../../src/features/triggers/core/occasions/progress.ts';
import type { CellState, RunRecord } from '../../../src/core/cell/state/state.ts';
import type { Execution } from '../../../src/ports/executor.ts';
import type { Build, Revision } from '../../../src/records/automation/repository.ts';
import type { Ledger } from '../../ledger.ts';
import type { SimForge } from '../../repositories/forge.ts';
import { MAIN } from '../../repositories/pipeline-file.ts';
import { EXCLUDED } from '../../repositories/prepare.ts';
import type { Applied, Checker, Report } from '../checker.ts';

/** If the refs of a commit have different results, the earliest in this list wins. */
const PRECEDENCE = ['failed', 'succeeded', 'waiting', 'void'];

export class RepositoryChecker implements Checker {
  /** The commits that somebody has tried to approve. */
  readonly approved = new Set<string>();
  readonly #report: Report;
  readonly #forge: SimForge;
  /** The request keys of the pipelines of each revision. */
  readonly #keys = new Map<string, Set<string>>();
  /** For each request key, those that its cell had when it made the run. */
  readonly #predecessors = new Map<string, Set<string>>();
  /** The revisions for which a history has given a reason. */
  readonly #explained = new Set<string>();
  /** The revisions that a filter or a marker has left out. L42 checks whether that was right. */
  readonly #filtered = new Set<string>();
  /**
   * The IDs of the runs with which a person may deploy out of order: reruns, and manual builds once
   * there has been a partition, because those do not wait for the other side.
   */
  readonly #unordered = new Set<string>();
  /** The position of the latest push that each ref is known to have deployed. */
  readonly #deployed = new Map<string, number>();
  #takeovers = 0;

  constructor(report: Report, ledger: Ledger, forge: SimForge) {
    this.#report = report;
    this.#forge = forge;
    forge.onFetch = (revision) => this.#demandApproval(revision, 'was fetched');
    const others = ledger.onExecution;
    ledger.onExecution = (execution, node) => {
      others?.(execution, node);
      this.#started(execution);
    };
  }

  applied({ node, command, reply, first, inherited }: Applied): void {
    const state = node.replica?.state;
    const mayStartRun = command?.type === 'build' || command?.type === 'rerun';
    if (!first || state === undefined || !(mayStartRun || inherited)) return;
    if (inherited !== undefined && command?.type !== 'adopt') this.#takeovers++;
    for (const trigger of state.tables.triggerProgress.rows.keys())
      for (const { id, detail } of progressOf(state, trigger).history) {
        const name = /^[^@]*@c\d+/.exec(id)?.[0] ?? '';
        if (detail !== '') this.#explained.add(name);
        if (detail === EXCLUDED) this.#filtered.add(name);
      }
    for (const { runId, spec } of buildsIn(state)) {
      const mayBeApart = spec.trigger!.kind === 'manual' && this.#takeovers > 0;
      if (mayBeApart || spec.occasion!.rerunOf !== '') this.#unordered.add(runId);
    }
    if (mayStartRun && reply?.type === 'run' && !reply.duplicate)
      this.#created(state, state.runs.get(reply.run)!);
  }

  #created(state: CellState, run: RunRecord): void {
    const { revision, role } = buildOf(run);
    const name = nameOf(revision);
    const earlier = buildsIn(state).filter(
      (one) => one !== run && nameOf(buildOf(one).revision) === name,
    );
    this.#predecessors.set(run.requestKey, new Set(earlier.map(({ requestKey }) => requestKey)));
    const isPushed = run.spec.trigger!.kind === 'webhook' && run.spec.occasion!.rerunOf === '';
    if (role !== 'pipeline' || !isPushed) return;
    const keys = (this.#keys.get(name) ?? new Set<string>()).add(run.requestKey);
    this.#keys.set(name, keys);
    const { length } = this.#positionsOf(revision);
    if (keys.size <= length) return;
    const isInDoubt = this.#hasMoved(revision) && keys.size <= length + this.#takeovers;
    this.#report(
      'S190',
      `${name} has ${keys.size} runs for ${length} pushes`,
      isInDoubt ? 'base-in-doubt' : undefined,
    );
  }

  #positionsOf(revision: Revision): number[] {
    return this.#forge.pushes.flatMap((one, at) =>
      nameOf(one.revision) === nameOf(revision) ? at : [],
    );
  }

  #demandApproval(revision: Revision, what: string): void {
    const { pullRequest } = this.#forge.pushes[this.#positionsOf(revision)[0]!]!.revision;
    if (pullRequest?.isFork === true && !this.approved.has(revision.commit))
      this.#report('S191', `${nameOf(revision)} of a fork ${what} without an approval`);
  }

  #started({ runId, spec: { env, effectful, requires }, secrets = [] }: Execution): void {
    if (env['REF'] === undefined) return;
    const revision = { ref: env['REF'], commit: env['COMMIT']! };
    this.#demandApproval(revision, 'ran');
    const { pullRequest } = this.#forge.pushes[this.#positionsOf(revision)[0]!]!.revision;
    if (pullRequest?.isFork === true && !(ISOLATION_TOOL in requires.tools))
      this.#report('S191', `${nameOf(revision)} of a fork could have run without isolation`);
    if (secrets.length !== Number(revision.ref === MAIN))
      this.#report('S191', `${nameOf(revision)} got ${secrets.length} secrets`);
    if (!effectful || this.#unordered.has(runId)) return;
    const last = this.#deployed.get(revision.ref) ?? 0;
    const position = this.#positionsOf(revision).find((at) => at >= last);
    if (position !== undefined) this.#deployed.set(revision.ref, position);
    else
      this.#report(
        'S192',
        `${nameOf(revision)} was deployed after ${this.#forge.pushes[last]!.revision.commit}`,
      );
  }

  /** @param state The state of the merged cell, once it is idle. */
  demandBuilds(state: CellState, isPolled: boolean): void {
    const pushed = buildsIn(state)
      .map(buildOf)
      .filter(({ event }) => event !== 'schedule' && event !== 'manual');
    const built = new Set(pushed.map(({ revision }) => nameOf(revision)));
    for (const { revision, delivery } of this.#forge.pushes) {
      const { ref, commit, pullRequest } = revision;
      const isHead = this.#forge.heads.get(ref) === revision;
      const isKnown = delivery === 'acknowledged' || (isPolled && isHead);
      if (!isKnown || commit === '' || built.has(nameOf(revision))) continue;
      // The only valid reason not to run the head of a ref is that its pipeline filters it out.
      if ((isHead ? this.#filtered : this.#explained).has(nameOf(revision))) continue;
      this.#report(
        'L40',
        `${nameOf(revision)} has neither a run nor a reason`,
        !isHead && pullRequest?.isFork === true ? 'superseded-fork' : undefined,
      );
    }
  }

  demandStatuses(state: CellState): void {
    const contexts = Map.groupBy(
      // A schedule whose fetch has failed has no commit.
      buildsIn(state).filter((run) => buildOf(run).revision.commit !== ''),
      (run) => `${buildOf(run).revision.commit} ${buildOf(run).event}`,
    );
    for (const key of new Set([...contexts.keys(), ...this.#forge.statuses.keys()])) {
      const status = this.#forge.statuses.get(key);
      const all = contexts.get(key) ?? [];
      // A pull request loses the results of its runs when it moves. S195 checks a filter's pass.
      const isUntested = all.every((run) => buildOf(run).role !== 'pipeline');
      if (status?.runId === '' && (isUntested || this.#hasMoved(status.revision))) continue;
      const base = status?.revision.pullRequest?.base;
      const runs = all.filter((run) => buildOf(run).revision.pullRequest?.base === base);
      const refs = Map.groupBy(runs, (run) => buildOf(run).revision.ref);
      const results = Array.from(refs.values(), (ofRef) => this.#allowedResults(ofRef));
      const state = status?.state ?? 'missing';
      const shown = ['cancelled', 'replaced', 'skipped'].includes(state) ? 'void' : state;
      const yields = (result: string): boolean =>
        PRECEDENCE.indexOf(result) >= PRECEDENCE.indexOf(shown);
      if (!results.flat().includes(shown) || !results.every((ofRef) => ofRef.some(yields)))
        this.#report(
          'L41',
          `the status of ${key} is ${state}, but its runs are ${results.join('; ')}`,
        );
    }
  }

  /** Checks that no pull request is green for a base that it is known to have left. */
  demandCurrentBases(isPolled: boolean): void {
    for (const { revision, delivery } of this.#forge.pushes) {
      const { ref, commit, pullRequest } = revision;
      if (pullRequest === undefined || this.#forge.heads.get(ref) !== revision) continue;
      const status = this.#forge.statuses.get(`${commit} pull-request`);
      if (status?.state !== 'succeeded' || !(isPolled || delivery === 'acknowledged')) continue;
      if (status.revision.pullRequest!.base !== pullRequest.base)
        this.#report('L41', `${nameOf(revision)} is still green for its old base`);
    }
  }

  /** Whether the ref is a pull request that has had several bases. */
  #hasMoved({ ref }: Revision): boolean {
    const bases = this.#forge.pushes
      .filter(({ revision }) => revision.ref === ref)
      .map(({ revision }) => revision.pullRequest?.base);
    return new Set(bases).size > 1;
  }

  /** An approval replaces no result, unless the pull request has had another base in between. */
  #allowedResults(runs: readonly RunRecord[]): string[] {
    const builds = runs.filter((run) => buildOf(run).role !== 'approval');
    const mayAsk = builds.length === 0 || this.#hasMoved(buildOf(runs[0]!).revision);
    return [...this.#latestResults(builds), ...(mayAsk ? this.#latestResults(runs) : [])];
  }

  /** Returns several results if the sides of a partition made different runs, which have no order. */
  #latestResults(runs: readonly RunRecord[]): string[] {
    const byKey = Map.groupBy(runs, ({ requestKey }) => requestKey);
    const follows = (a: string, b: string): boolean => this.#predecessors.get(a)?.has(b) === true;
    return [...byKey]
      .filter(
        ([key]) => ![...byKey.keys()].some((other) => follows(other, key) && !follows(key, other)),
      )
      .map(([, duplicates]) => {
        const phases = new Set(duplicates.map(({ phase }) => phase));
        const isApproval = buildOf(duplicates[0]!).role === 'approval';
        if (phases.has('succeeded')) return isApproval ? 'void' : 'succeeded';
        if (duplicates.some(({ finishedAt }) => finishedAt === 0)) return 'waiting';
        return phases.has('failed') ? 'failed' : 'void';
      });
  }
}

function buildsIn({ runs }: CellState): RunRecord[] {
  return [...runs.values()].filter(({ spec }) => spec.occasion?.build !== undefined);
}

function buildOf({ spec }: RunRecord): Build {
  return spec.occasion!.build!;
}

function nameOf({ ref, commit }: Revision): string {
  return `${ref}@${commit}`;
}
