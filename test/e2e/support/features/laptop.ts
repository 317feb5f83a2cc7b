/** A client that uploads a large batch through a link that the test can hold. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { TestContext } from 'node:test';
import type { RunJson } from '../../../../src/http/views/runs.ts';
import { socketPathOf } from '../../../../src/io/paths.ts';
import type { Cluster } from '../cluster.ts';
import type { TestNode } from '../test-node.ts';
import { until } from '../until.ts';
import { Workspace } from '../workspace.ts';

export const NAMES = Array.from({ length: 10 }, (_, at) => `${at}.bin`);
/** The files that pass the link before it holds the rest. The client sends as many at once. */
const EARLY = 3;
const PIPELINE = `params: { films: { type: files } }
modules:
  sum:
    foreach: \${{ params.films }}
    fail-fast: false
    run: cksum < "\${{ item.path }}" > "\${{ item.name }}.sum"
    outputs: { sum: "\${{ item.name }}.sum" }
`;
export const RUN = 'exec skein run sum.yaml -p films=in --out out';
export const EXEC = `ls in/*.bin > list && exec skein exec --shell -- 'cksum < {} > {}.sum' < list`;

/** A workspace with 70 MiB of new files, whose `skein` reaches a node through a proxy. */
export class Laptop extends Workspace {
  node: TestNode;
  #gate = Promise.withResolvers<void>();
  #uploads = 0;

  private constructor(cluster: Cluster, node: TestNode) {
    const content = (): Buffer => Buffer.concat([randomBytes(64)], 7 * 1024 * 1024);
    super(cluster, {
      'sum.yaml': PIPELINE,
      ...Object.fromEntries(NAMES.map((name) => [`in/${name}`, content()])),
    });
    this.node = node;
  }

  static async at(cluster: Cluster, node: TestNode, t: TestContext): Promise<Laptop> {
    const laptop = new Laptop(cluster, node);
    const server = createServer((incoming, outgoing) => {
      const { method, url: path = '', headers } = incoming;
      const isHeld = path.startsWith('/api/v1/blobs?upload=') && laptop.#uploads++ >= EARLY;
      void Promise.resolve(isHeld && laptop.#gate.promise).then(() => {
        const socketPath = socketPathOf(laptop.node.dataDir, cluster.env);
        const forwarded = request({ socketPath, method, path, headers, agent: false }, (answer) => {
          outgoing.writeHead(answer.statusCode!, answer.headers).flushHeaders();
          answer.on('error', () => outgoing.destroy()).pipe(outgoing);
        });
        incoming.pipe(forwarded.on('error', () => outgoing.destroy()));
      });
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.after(() => server.close().closeAllConnections());
    laptop.env['SKEIN_API'] = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    return laptop;
  }

  get isHolding(): boolean {
    return this.#uploads > EARLY;
  }

  release(): void {
    this.#gate.resolve();
  }

  async liveRuns(): Promise<RunJson[]> {
    const { runs } = await this.node.get<{ runs: RunJson[] }>('/api/v1/runs');
    return runs.filter(({ finishedAt }) => finishedAt === null);
  }

  /** Waits until the items of the early files have succeeded, and returns the run's ID. */
  untilEarlyItems(): Promise<string> {
    return until('the first items', async () => {
      const [live] = await this.liveRuns();
      const phases = live && (await this.phases(live.runId));
      return phases === 's'.repeat(EARLY).padEnd(NAMES.length, 'r') && live!.runId;
    });
  }

  /** Returns the first letter of each item's phase. */
  async phases(runId: string): Promise<string> {
    const { moduleList } = await this.node.get<RunJson>(`/api/v1/runs/${runId}`);
    return moduleList.flatMap(({ name, phase }) => (name.includes('[') ? phase[0] : [])).join('');
  }

  async assertSums(directory: string, names = NAMES): Promise<void> {
    assert.deepEqual(
      this.find(`${directory}/*.sum`),
      names.map((name) => `${directory}/${name}.sum`),
    );
    const expected = await this.run(`for f in ${names.join(' ')}; do cksum < in/$f; done`);
    const sums = names.map((name) => this.read(`${directory}/${name}.sum`));
    assert.equal(sums.join(''), expected.stdout);
  }
}
