/** Imports and runs cases on one long-lived node. The CLI runs in this process, which saves its startup time. */
import { globSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { parse } from 'yaml';
import { main } from '../../src/cli/main.ts';
import type { RunJson } from '../../src/http/views/runs.ts';
import { runInProcess } from '../e2e/support/cli-in-process.ts';
import { Cluster } from '../e2e/support/cluster.ts';
import { nodeProgram } from '../support/built.ts';
import type { Case } from './case.ts';
import { createCheckout } from './checkout.ts';
import type { Finished } from './offline.ts';
import { readLines, type Trace } from './trace.ts';

const PIPELINE = 'pipeline.yaml';
const RUN_MS_MAX = 120_000;
const POLL_MS = 50;

export interface Imported {
  /** The text of the imported pipeline and of the reusable pipelines beside it. */
  readonly pipeline: string;
  /** The importer's report and the errors of the run. */
  readonly log: string;
  /** Undefined if the importer left a `todo`, in which case nothing was run. */
  readonly trace: Trace | undefined;
}

export class Skein {
  // The default profile has long leases, so a busy machine does not cause a second execution.
  readonly #cluster = new Cluster({
    profile: 'default',
    slots: 4,
    program: nodeProgram,
  });
  readonly #checkout = join(this.#cluster.root, 'app');
  readonly #traceFile = join(this.#cluster.root, 'trace');
  readonly #home = { HOME: this.#cluster.root, XDG_CACHE_HOME: join(this.#cluster.root, 'cache') };

  async start(): Promise<void> {
    await this.#cluster.launch('n0', { env: { ...this.#home, TRACE: this.#traceFile } });
    await this.#cluster.ready();
  }

  stop(): Promise<void> {
    return this.#cluster.end();
  }

  /** @param unset The parameters that are passed as empty, unless the pipeline has a default. */
  async run(given: Case, unset: readonly string[] = []): Promise<Imported> {
    createCheckout(this.#checkout, given);
    rmSync(this.#traceFile, { force: true });
    const { code, stderr: log } = await this.#cli(
      'pipeline',
      'import',
      given.workflow,
      '--out',
      PIPELINE,
    );
    if (code !== 0) return { pipeline: '', log, trace: { lines: [], result: 'not imported' } };
    const read = (name: string): string => readFileSync(join(this.#checkout, name), 'utf8');
    const pipeline = globSync('*.yaml', { cwd: this.#checkout }).map(read).join('');
    if (/^ *todo:/m.test(pipeline)) return { pipeline, log, trace: undefined };
    const { params = {} } = parse(read(PIPELINE)) as { params?: Record<string, object> };
    const { played = [] } = given;
    const flags = [
      ...unset
        .filter((name) => !('default' in (params[name] ?? {})))
        .map((name) => [name, ''] as const),
      ...Object.entries(given.params),
      ...played.map((job) => [`run-${job}`, 'true'] as const),
    ]
      .filter(([name]) => Object.hasOwn(params, name))
      .map(([name, value]) => `--param=${name}=${value}`);
    const submitted = await this.#cli('run', PIPELINE, '--detach', ...flags);
    if (submitted.code !== 0)
      return {
        pipeline,
        log: log + submitted.stderr,
        trace: { lines: [], result: 'not accepted' },
      };
    const runId = submitted.stdout.trim();
    const blocked = /^ *wait:/m.test(pipeline) && (await this.#approve(runId, played));
    const { phase, moduleList } = await this.#finish(runId, !blocked);
    const errors = moduleList.flatMap(({ name, error, tail }) =>
      error === null ? [] : `${name}: ${error.message}\n${tail}`,
    );
    const jobs = Object.fromEntries(moduleList.map((module) => [module.name, module.phase]));
    const trace = { lines: readLines(this.#traceFile), result: blocked ? 'blocked' : phase, jobs };
    return { pipeline, log: log + errors.join('\n'), trace };
  }

  /** Gives the approvals of the `played` jobs. Returns whether the run then stands still at other ones. */
  async #approve(runId: string, played: readonly string[]): Promise<boolean> {
    const signal = AbortSignal.timeout(RUN_MS_MAX);
    for (; ; await setTimeout(POLL_MS, undefined, { signal })) {
      const { finishedAt, moduleList } = await this.#read(runId);
      if (finishedAt !== null) return false;
      const open = moduleList.filter(({ phase }) => !/^(?:succeeded|failed|skipped)$/.test(phase));
      const waiting = open.filter(({ waitsFor }) => waitsFor !== undefined);
      const approved = waiting.filter(({ name }) =>
        played.some((job) => name.startsWith(`${job}-`)),
      );
      for (const { name } of approved) await this.#cli('runs', 'approve', runId, name);
      const isHeld = ({ needs, waitsFor }: (typeof open)[number]): boolean =>
        waitsFor !== undefined || open.some(({ name }) => needs.includes(name));
      if (waiting.length > 0 && approved.length === 0 && open.every(isHeld)) return true;
    }
  }

  #read(runId: string): Promise<RunJson> {
    return this.#cluster.node('n0').get<RunJson>(`/api/v1/runs/${runId}`);
  }

  /** Waits for a run to end if it `canEnd`, and cancels it if it is stuck. */
  async #finish(runId: string, canEnd: boolean): Promise<RunJson> {
    if (canEnd) await this.#cli('runs', 'watch', runId, '--timeout', `${RUN_MS_MAX}ms`);
    const run = await this.#read(runId);
    if (run.finishedAt !== null) return run;
    await this.#cli('runs', 'cancel', runId);
    await this.#cluster.final(runId);
    return run;
  }

  #cli(...argv: string[]): Promise<Finished> {
    const env = { ...this.#cluster.environmentOf('cli'), ...this.#home };
    return runInProcess(main, argv, { cwd: this.#checkout, env });
  }
}
