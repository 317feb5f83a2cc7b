/** Runs the three nodes that the pictures show, on loopback. */
import { execFile } from 'node:child_process';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { NodeProcess } from '../../examples/demo/node-process.ts';

const program = fileURLToPath(new URL('../../dist/node.js', import.meta.url));

const NODES = {
  workstation: ['--slots=8', '--gpu=RTX 4090:memory=24GiB', '--label=site=office'],
  'rack-01': ['--slots=8', '--label=site=basement', '--label=nas'],
  'gpu-box': ['--slots=4', '--gpu=A100:memory=80GiB', '--gpu=A100:memory=80GiB'],
};

export interface SampleCluster {
  readonly root: string;
  readonly url: string;
  readonly nodes: readonly NodeProcess[];
  /** Runs the CLI against the first node and returns its output. */
  skein(args: readonly string[], input?: string): Promise<string>;
  stop(): Promise<void>;
}

/** Starts the nodes with their data in `root`. They use six ports, beginning with `port`. */
export async function startCluster(root: string, port: number): Promise<SampleCluster> {
  const env = { HOME: root, XDG_CONFIG_HOME: path.join(root, 'config') };
  const nodes: NodeProcess[] = [];
  const stop = async (): Promise<void> => {
    for (const node of nodes) node.kill('SIGKILL');
    await Promise.all(nodes.map((node) => node.exited));
  };
  try {
    for (const [index, [name, own]] of Object.entries(NODES).entries()) {
      const args = [
        ...own,
        '--no-mdns',
        '--p2p-host=127.0.0.1',
        `--http-port=${port + index}`,
        `--p2p-port=${port + 3 + index}`,
        ...(index === 0 ? [] : [`--bootstrap=127.0.0.1:${port + 3}`]),
      ];
      const node = new NodeProcess({ name, dataDir: path.join(root, name), args, env });
      nodes.push(node);
      // The first node creates the cluster key.
      if (index === 0) await node.started;
    }
    await Promise.all(nodes.map((node) => node.started));
  } catch (error) {
    await stop();
    throw error;
  }
  const skein = async (args: readonly string[], input = ''): Promise<string> => {
    const all = [program, ...args, '--data-dir', nodes[0]!.dataDir];
    const call = promisify(execFile)(process.execPath, all, { env: { ...process.env, ...env } });
    call.child.stdin!.end(input);
    return (await call).stdout.trim();
  };
  return { root, url: `http://127.0.0.1:${port}`, nodes, skein, stop };
}
