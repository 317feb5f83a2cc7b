/**
 * Checks a followed repository against what happened on its forge:
 * - S190: a commit runs at most once for each time that it was pushed to a ref.
 * - S191: a fork's commit is fetched and run only after its approval, and only `main` gets the secret.
 * - S192: no commit is deployed after a newer one of its branch.
 * - L40: an acknowledged delivery, and the last commit of a polled ref, has a run or a reason.
 * - L41: in the end, the forge's status of each commit agrees with its runs.
 */
import { progressOf } from '../../../src/features/triggers/core/occasions/progress.ts';
import type { CellState, RunRecord } from '../../../src/core/cell/state/state.ts';
import type { Execution } from '../../../src/ports/executor.ts';
import type { Build, Revision } from '../../../src/records/automation/repository.ts';
import type { Ledger } from '../../ledger.ts';
import { MAIN, type SimForge } from '../../repositories/forge.ts';
import type { Applied, Checker, Report } from '../checker.ts';

/** If the refs of a commit have different results, the earliest in this list wins. */
const PRECEDENCE = ['failed', 'succeeded', 'waiting', 'void'];

export class RepositoryChecker implements Checker {
  /** The pushes whose delivery was acknowledged. */
  readonly delivered = new Set<Revision>();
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
  /** The position of the latest push that each ref is known to have deployed. */
  readonly #deployed = new Map<string, number>();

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
    if (!first || state === undefined || (command?.type !== 'build' && !inherited)) return;
    for (const trigger of state.tables.triggerProgress.rows.keys())
      for (const { id, detail } of progressOf(state, trigger).history)
        if (detail !== '') this.#explained.add(id.split('#')[0]!);
    if (command?.type !== 'build' || reply?.type !== 'run') return;
    const run = state.runs.get(reply.run)!;
    const { revision, role } = buildOf(run);
    const name = nameOf(revision);
    const earlier = [...state.runs.values()].filter(
      (one) => one !== run && nameOf(buildOf(one).revision) === name,
    );
    this.#predecessors.set(run.requestKey, new Set(earlier.map(({ requestKey }) => requestKey)));
    if (role !== 'pipeline') return;
    const keys = (this.#keys.get(name) ?? new Set<string>()).add(run.requestKey);
    this.#keys.set(name, keys);
    const { length } = this.#positionsOf(revision);
    if (keys.size > length)
      this.#report('S190', `${name} has ${keys.size} runs for ${length} pushes`);
  }

  #positionsOf(revision: Revision): number[] {
    return this.#forge.pushes.flatMap((one, at) => (nameOf(one) === nameOf(revision) ? at : []));
  }

  #demandApproval(revision: Revision, what: string): void {
    const { pullRequest } = this.#forge.pushes[this.#positionsOf(revision)[0]!]!;
    if (pullRequest?.isFork === true && !this.approved.has(revision.commit))
      this.#report('S191', `${nameOf(revision)} of a fork ${what} without an approval`);
  }

  #started({ spec: { env, effectful }, secrets = [] }: Execution): void {
    const revision = { ref: env['REF']!, commit: env['COMMIT']! };
    this.#demandApproval(revision, 'ran');
    if (secrets.length !== Number(revision.ref === MAIN))
      this.#report('S191', `${nameOf(revision)} got ${secrets.length} secrets`);
    if (!effectful) return;
    const last = this.#deployed.get(revision.ref) ?? 0;
    const position = this.#positionsOf(revision).find((at) => at >= last);
    if (position !== undefined) this.#deployed.set(revision.ref, position);
    else
      this.#report(
        'S192',
        `${nameOf(revision)} was deployed after ${this.#forge.pushes[last]!.commit}`,
      );
  }

  /** @param state The state of the merged cell, once it is idle. */
  demandBuilds(state: CellState, isPolled: boolean): void {
    const built = new Set(Array.from(state.runs.values(), (run) => nameOf(buildOf(run).revision)));
    for (const revision of [...this.delivered, ...(isPolled ? this.#forge.heads.values() : [])]) {
      const { ref, commit, pullRequest } = revision;
      if (commit === '' || built.has(nameOf(revision))) continue;
      const isExplained = this.#explained.has(nameOf(revision));
      const isHead = this.#forge.heads.get(ref) === revision;
      // The only valid reason not to run the head of a ref is that its pipeline filters it out.
      if (isExplained && (!isHead || this.#forge.commits.get(commit)!.kind === 'filtered'))
        continue;
      this.#report(
        'L40',
        `${nameOf(revision)} has neither a run nor a reason`,
        !isHead && pullRequest?.isFork === true ? 'superseded-fork' : undefined,
      );
    }
  }

  demandStatuses({ runs }: CellState): void {
    const contexts = Map.groupBy(
      runs.values(),
      (run) => `${buildOf(run).revision.commit} ${buildOf(run).event}`,
    );
    for (const key of new Set([...contexts.keys(), ...this.#forge.statuses.keys()])) {
      const refs = Map.groupBy(contexts.get(key) ?? [], (run) => buildOf(run).revision.ref);
      const results = Array.from(refs.values(), (ofRef) => this.#latestResults(ofRef));
      const state = this.#forge.statuses.get(key)?.state ?? 'missing';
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

  /** Returns several results if the sides of a partition made different runs, which have no order. */
  #latestResults(all: readonly RunRecord[]): string[] {
    const builds = all.filter((run) => buildOf(run).role !== 'approval');
    const byKey = Map.groupBy(builds.length > 0 ? builds : all, ({ requestKey }) => requestKey);
    const follows = (a: string, b: string): boolean => this.#predecessors.get(a)?.has(b) === true;
    return [...byKey]
      .filter(
        ([key]) => ![...byKey.keys()].some((other) => follows(other, key) && !follows(key, other)),
      )
      .map(([, duplicates]) => {
        const phases = new Set(duplicates.map(({ phase }) => phase));
        if (phases.has('succeeded')) return builds.length > 0 ? 'succeeded' : 'void';
        if (duplicates.some(({ finishedAt }) => finishedAt === 0)) return 'waiting';
        return phases.has('failed') ? 'failed' : 'void';
      });
  }
}

function buildOf({ spec }: RunRecord): Build {
  return spec.occasion!.build!;
}

function nameOf({ ref, commit }: Revision): string {
  return `${ref}@${commit}`;
}
