/** Deploys versions of one task, starts its jobs, and records which version each attempt runs. */
import { triggerValueOf } from '../../../src/core/cell/occasions/rows.ts';
import { decodeStoredRun, encodeStoredRun } from '../../../src/core/cell/occasions/stored-run.ts';
import type { ModuleSpec, Reply } from '../../../src/core/cell/spec/types.ts';
import { findRun } from '../../../src/core/cell/state/accessors.ts';
import { encodeValue } from '../../../src/core/cell/tables/values.ts';
import type { RunId } from '../../../src/core/lib/ids.ts';
import type { JobFields } from '../../../src/pipeline/jobs/job-fields.ts';
import { withJobOptions } from '../../../src/pipeline/jobs/with-job-options.ts';
import type { ClientRequest } from '../../../src/protocol/messages.ts';
import type { SimNode } from '../../sim-node.ts';
import { jobSpec } from '../../workload/job-spec.ts';
import type { Scene } from '../scene.ts';
import { withJobSettings } from '../../../src/core/cell/spec/job-settings.ts';
import type { JobSettings } from '../../../src/records/automation/job-settings.ts';

const NAME = 'job';

export class DeployedTask {
  readonly #scene: Scene;
  readonly #versionsByRun = new Map<RunId, string[]>();
  #jobCount = 0;

  constructor(scene: Scene) {
    this.#scene = scene;
    scene.cluster.ledger.watchers.push({
      opened: ({ runId }, { spec }) => {
        this.#versionsByRun.set(runId, [...this.#versionsOf(runId), spec.env['VERSION']!]);
      },
      closed: () => undefined,
    });
  }

  /** Sends the write twice. Its ID depends only on the arguments, so another side can get it too. */
  deploy(
    node: SimNode,
    version: string,
    flag?: '--waiting',
    fields: Partial<ModuleSpec> = {},
  ): void {
    const run = jobSpec({});
    const modules = [{ ...run.modules[0]!, ...fields, env: { VERSION: version } }];
    const value = encodeValue('triggers', {
      on: { schedule: [], overlap: 'default', catchUpMs: 0 },
      spec: encodeStoredRun({ ...run, modules }),
      by: '',
      ...(flag && { waiting: { edit: 0 } }),
    });
    const write = `${version}${flag ?? ''}`;
    for (let copy = 0; copy < 2; copy++)
      this.#request(node, { type: 'trigger', action: 'put', name: NAME, row: '', value, write });
  }

  /** @param node A member. */
  start(node: SimNode, options: JobFields): RunId {
    const { id: row, versions } = node.replica!.state.tables.triggers.rows.get(NAME)![0]!;
    const stored = decodeStoredRun(triggerValueOf(versions[0]).spec)!;
    return this.#request(node, {
      type: 'fire',
      name: NAME,
      row,
      version: versions[0].id,
      kind: 'manual',
      occasion: String(++this.#jobCount),
      spec: encodeStoredRun(withJobOptions(stored, options, { name: NAME, now: 0 })),
    })!;
  }

  /** Starts a job as `trigger` does, so that it can be stored. */
  trigger(node: SimNode, job: JobSettings): RunId {
    const { id: row, versions } = node.replica!.state.tables.triggers.rows.get(NAME)![0]!;
    const { process, runtime } = node.incarnation!;
    let isCopied = job.inputFile === undefined;
    if (!isCopied)
      process.run(() =>
        runtime.gather(withJobSettings(jobSpec({}), job), (error) => (isCopied = !error)),
      );
    this.#scene.until('the input has a second copy', () => isCopied);
    const occasion = String(++this.#jobCount);
    const fire = { name: NAME, row, version: versions[0].id, kind: 'manual', occasion } as const;
    return this.#request(node, { type: 'fire', ...fire, spec: '', job })!;
  }

  hasStarted(runId: RunId): boolean {
    return this.#versionsOf(runId).length > 0;
  }

  /** Demands that a job succeeds, and that its attempts ran these versions. */
  demandVersions(runId: RunId, ...expected: readonly string[]): void {
    const scene = this.#scene;
    const hasSucceeded = (): boolean => {
      const state = scene.cluster.leader()?.replica?.state;
      return state !== undefined && findRun(state, runId)?.phase === 'succeeded';
    };
    const ran = (): string =>
      `job ${runId} ran ${this.#versionsOf(runId).join()} instead of ${expected.join()}`;
    scene.demandWithin('S240', 200_000, hasSucceeded, ran);
    scene.demand('S240', this.#versionsOf(runId).join() === expected.join(), ran);
  }

  #versionsOf(runId: RunId): readonly string[] {
    return this.#versionsByRun.get(runId) ?? [];
  }

  /** Returns the ID of the run that the request has started, if any. */
  #request({ incarnation }: SimNode, request: ClientRequest): RunId | undefined {
    let answer: Reply | undefined;
    incarnation!.process.run(() =>
      incarnation!.runtime.request(request, (_error, reply) => (answer = reply)),
    );
    this.#scene.until(`the request ${request.type} is accepted`, () => answer !== undefined);
    this.#scene.run(100);
    return answer?.type === 'run' ? answer.runId : undefined;
  }
}
