/** Three real nodes that hold a delayed job for each user. The soak test and the benchmark share them. */
import { join } from 'node:path';
import { connect, type Run, type TaskClient } from 'skein/tasks';
import type { TaskListJson } from '../../../../src/http/views/queue.ts';
import { Cluster, WAIT_FOR_QUORUM } from '../cluster.ts';
import { skein as cli } from '../features/limited-tokens.ts';
import type { TestNode } from '../test-node.ts';
import { until } from '../until.ts';

/** The time within which a node must have restored or received a million jobs. */
const CATCH_UP_MS = 10 * 60_000;

/** Makes a node collect its garbage and log its memory on SIGURG, which Skein does not use. */
const MEMORY_PROBE = `import { Session } from 'node:inspector/promises';
process.on('SIGURG', async () => {
  const session = new Session();
  session.connect();
  await session.post('HeapProfiler.collectGarbage');
  session.disconnect();
  console.log(JSON.stringify({ time: new Date(), event: 'memory-probed', ...process.memoryUsage() }));
});`;

export type Memory = Pick<NodeJS.MemoryUsage, 'heapUsed' | 'arrayBuffers' | 'rss'>;

/** Returns an input that has 100 bytes as JSON. */
export function reminderInput(user: number): string {
  return `user ${user} `.padEnd(98, '.');
}

export function reminderKey(user: number): string {
  return `reminder-${user}`;
}

export class Reminders {
  readonly cluster = new Cluster({
    profile: 'default',
    env: {
      ...WAIT_FOR_QUORUM,
      NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(MEMORY_PROBE)}`,
    },
  });
  /** It prefers the node that led at the last start. */
  client!: TaskClient;

  async start(): Promise<void> {
    await this.cluster.start(3);
    await this.cli(`trigger add ${join(import.meta.dirname, 'reminder-tasks.ts')} --all`);
    await this.#connect();
  }

  async cli(command: string): Promise<string> {
    return cli(this.cluster, await this.cluster.leader(), command);
  }

  remind(user: number): Promise<Run<unknown>> {
    return this.client.trigger('remind', reminderInput(user), {
      key: reminderKey(user),
      delay: '1d',
    });
  }

  /** Returns the counts of the task `remind` in a node's own copy of the state. */
  async counts(node: TestNode): Promise<TaskListJson['tasks'][number]> {
    const { tasks } = await node.get<TaskListJson>('/api/v1/queue/tasks?consistency=local');
    return tasks.find(({ name }) => name === 'remind')!;
  }

  /** Waits until every node is a member that has a leader, and this many delayed jobs. */
  async untilAllHold(jobs: number): Promise<void> {
    for (const node of this.cluster.alive)
      await until(
        `${node.name} holds ${jobs} jobs`,
        async () => {
          const status = await node.status();
          const isReady = status.node.phase === 'member' && status.leaderId !== '' && status.quorum;
          return isReady && (await this.counts(node)).delayed === jobs;
        },
        CATCH_UP_MS,
      );
  }

  /** Kills all nodes and starts them again. Returns the ms from their start until all hold the jobs. */
  async restart(jobs: number): Promise<number> {
    const nodes = this.cluster.alive;
    await this.cluster.kill(...nodes);
    const began = performance.now();
    for (const { name } of nodes) await this.cluster.launch(name);
    await this.untilAllHold(jobs);
    const ms = performance.now() - began;
    await this.#connect();
    return ms;
  }

  /** Returns each node's memory after a full collection, which may pause it for an election timeout. */
  async memory(): Promise<Memory[]> {
    const all: Memory[] = [];
    for (const node of this.cluster.alive) {
      const from = Date.now();
      node.kill('SIGURG');
      const line = await until('the memory is logged', () => node.event('memory-probed', from));
      all.push(line as unknown as Memory);
    }
    return all;
  }

  async #connect(): Promise<void> {
    const leader = await this.cluster.leader();
    const nodes = [leader, ...this.cluster.others(leader)];
    const api = await Promise.all(nodes.map(async (node) => (await node.status()).httpUrl));
    this.client = connect({ api, token: leader.token });
  }
}
