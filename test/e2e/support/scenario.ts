/** Declares a test that runs against a cluster of real nodes. The nodes' logs are printed if it fails. */
import test, { after, type TestContext } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { TEST_MS_MAX } from '../../support/time-limits.ts';
import { Cluster, type ClusterOptions } from './cluster.ts';

const skip = process.platform === 'win32' && 'needs a POSIX system';

export interface ScenarioOptions extends ClusterOptions {
  /** The number of nodes to start before the test. @default 0 */
  readonly size?: number;
  /** Starts nodes that need more than `size` offers. It is not called for a reused cluster. */
  readonly start?: (cluster: Cluster) => Promise<void>;
  /** The reason why the test cannot run on this machine. */
  readonly skip?: string | undefined;
  /** Replaces the usual time limit of the test. */
  readonly timeoutMs?: number;
  /**
   * Whether to reuse the cluster of the previous shared scenario in this process, if it has the same options. A shared
   * scenario must tolerate earlier runs, and must not stop, add or reconfigure nodes. It keeps its files in
   * `cluster.newDirectory()`.
   */
  readonly shared?: boolean;
}

/** One shared node that finds this machine's tools, which other test nodes lack. */
export const NODE_WITH_TOOLS: ScenarioOptions = {
  size: 1,
  env: { PATH: process.env['PATH'] ?? '' },
  shared: true,
};

/** Runs a named part of a scenario. After a failure the cluster's state is unknown, so the remaining parts do not run. */
export type Step = (name: string, body: () => Promise<void>) => Promise<void>;

/** The cluster that the last shared scenario left running. */
let idle: { readonly key: unknown; readonly cluster: Cluster } | undefined;

after(() => idle?.cluster.end());

/** Returns the idle cluster if it has this key. Otherwise stops it, so that it does not compete for the CPU. */
async function takeIdle(key: unknown): Promise<Cluster | undefined> {
  const previous = idle;
  idle = undefined;
  if (previous !== undefined && isDeepStrictEqual(previous.key, key)) return previous.cluster;
  await previous?.cluster.end();
  return undefined;
}

export function stepsOf(t: TestContext): Step {
  return async (name, body) => {
    let failure: unknown;
    await t.test(name, async () => {
      try {
        await body();
      } catch (error) {
        failure = error;
        throw error;
      }
    });
    if (failure !== undefined)
      throw new Error(`Step "${name}" failed; later steps did not run`, { cause: failure });
  };
}

export function scenario(
  name: string,
  options: ScenarioOptions,
  body: (cluster: Cluster, step: Step, t: TestContext) => Promise<void>,
): void {
  test(
    name,
    { skip: options.skip ?? skip, timeout: options.timeoutMs ?? TEST_MS_MAX },
    async (t) => {
      const { size, start, slots, profile, program, env, place, shared } = options;
      const key = [size, start, slots, profile, program, env, place, shared];
      const reused = await takeIdle(key);
      const cluster = reused ?? new Cluster(options);
      try {
        if (reused === undefined && size !== undefined) await cluster.start(size);
        if (reused === undefined) await start?.(cluster);
        await body(cluster, stepsOf(t), t);
        if (shared === true) idle = { key, cluster };
      } catch (error) {
        process.stderr.write(`${name}:\n${cluster.story()}\n`);
        // A failed scenario may leave its clients running, which must not hide why it failed.
        await cluster.end().catch((later: unknown) => process.stderr.write(`${String(later)}\n`));
        throw error;
      }
      if (idle?.cluster !== cluster) await cluster.end();
    },
  );
}
