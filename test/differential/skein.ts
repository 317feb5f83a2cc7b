/** Imports and runs cases on one long-lived node. The CLI runs in this process, which saves its startup time. */
import { globSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Readable, Writable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { parse } from 'yaml';
import { main } from '../../src/cli/main.ts';
import type { RunJson } from '../../src/io/http/views/runs.ts';
import { TerminalOutput } from '../../src/terminal/output.ts';
import { Cluster } from '../e2e/support/cluster.ts';
import type { Case } from './case.ts';
import { createCheckout } from './checkout.ts';
import type { Finished } from './offline.ts';
import { readLines, type Trace } from './trace.ts';

const PIPELINE = 'pipeline.yaml';
const RUN_TIMEOUT = '2m';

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
    program: fileURLToPath(new URL('../../src/node.ts', import.meta.url)),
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

  async run(given: Case): Promise<Imported> {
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
    const { params = {} } = parse(read(PIPELINE)) as { params?: object };
    const flags = Object.entries(given.params)
      .filter(([name]) => Object.hasOwn(params, name))
      .map(([name, value]) => `--param=${name}=${value}`);
    const submitted = await this.#cli('run', PIPELINE, '--detach', ...flags);
    if (submitted.code !== 0)
      return {
        pipeline,
        log: log + submitted.stderr,
        trace: { lines: [], result: 'not accepted' },
      };
    const { phase, moduleList } = await this.#finish(submitted.stdout.trim());
    const errors = moduleList.flatMap(({ name, error, tail }) =>
      error === null ? [] : `${name}: ${error.message}\n${tail}`,
    );
    const jobs = Object.fromEntries(moduleList.map((module) => [module.name, module.phase]));
    const trace = { lines: readLines(this.#traceFile), result: phase, jobs };
    return { pipeline, log: log + errors.join('\n'), trace };
  }

  /** Waits for a run to end, and cancels it if it is stuck. */
  async #finish(runId: string): Promise<RunJson> {
    await this.#cli('runs', 'watch', runId, '--timeout', RUN_TIMEOUT);
    const node = this.#cluster.node('n0');
    const run = await node.get<RunJson>(`/api/v1/runs/${runId}`);
    if (run.finishedAt !== null) return run;
    await this.#cli('runs', 'cancel', runId);
    await this.#cluster.final(runId);
    return run;
  }

  async #cli(...argv: string[]): Promise<Finished> {
    const streams = { stdout: '', stderr: '' };
    const output = (name: keyof typeof streams): TerminalOutput =>
      new TerminalOutput(
        new Writable({
          write(chunk: Buffer, _encoding, done): void {
            streams[name] += chunk.toString();
            done();
          },
        }),
      );
    const code = await main({
      argv,
      io: {
        stdout: output('stdout'),
        stderr: output('stderr'),
        stdin: Readable.from([]),
        env: { ...this.#cluster.environmentOf('cli'), ...this.#home },
        cwd: this.#checkout,
        now: Date.now,
        onSignal: () => () => undefined,
        ignoresHangup: false,
      },
      startNode: () => Promise.reject(new Error('The node is already running')),
    });
    return { code, ...streams };
  }
}
