/** Runs generated projects on one real node. */
import assert from 'node:assert/strict';
import { mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { RunJson } from '../../src/http/views/runs.ts';
import { runInProcess, type CliMain } from '../e2e/support/cli-in-process.ts';
import { Cluster } from '../e2e/support/cluster.ts';
import { shellObserver } from './observers.ts';

export interface Result {
  readonly run: RunJson;
  /** What the command printed besides the run. */
  readonly messages: string;
}

export class Runner {
  readonly #cluster: Cluster;
  readonly #program: string;

  /** @param program The `dist/node.js` of a checkout. */
  constructor(program: string) {
    this.#program = program;
    // The default profile has long leases, so a busy machine does not cause a second execution.
    this.#cluster = new Cluster({ program, profile: 'default', slots: 2 });
  }

  async start(): Promise<void> {
    const root = realpathSync(this.#cluster.root);
    mkdirSync(join(root, 'home'));
    writeFileSync(join(root, 'observe.sh'), shellObserver);
    const names = Object.keys(this.#cluster.environmentOf('')).filter((name) => /^\w+$/.test(name));
    const INHERITED = [...names, 'INHERITED'].join('|');
    await this.#cluster.launch('n0', {
      env: { NODE_ROOT: root, INHERITED, PATH: process.env['PATH'] ?? '' },
    });
    await this.#cluster.ready();
  }

  stop(): Promise<void> {
    return this.#cluster.end();
  }

  async run(cwd: string, flags: readonly string[]): Promise<Result> {
    const source = pathToFileURL(join(this.#program, '../../src/cli/main.ts'));
    const { main } = (await import(source.href)) as { main: CliMain };
    const env = { ...this.#cluster.environmentOf('cli'), HOME: join(this.#cluster.root, 'home') };
    const argv = ['run', 'pipeline.yaml', '-o', 'json', ...flags];
    const { code, stdout, stderr } = await runInProcess(main, argv, { cwd, env });
    assert.equal(code, 0, stderr + stdout);
    return { run: JSON.parse(stdout) as RunJson, messages: stderr };
  }

  /** Removes a run, and with it its cached results. */
  async forget({ run }: Result): Promise<void> {
    const { status } = await this.#cluster.node('n0').ask('DELETE', `/api/v1/runs/${run.runId}`);
    assert.ok(status < 300, `could not remove the run: status ${status}`);
  }
}
