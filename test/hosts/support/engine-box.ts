/** Runs tests beside a real container engine, in the namespaces of `engine-box.sh`. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';

export const ENGINE_BOX = fileURLToPath(new URL('engine-box.sh', import.meta.url));

/** The image that every box has. */
export const TEST_IMAGE = 'localhost/busybox:test';

/** `rootless` is podman run by an ordinary user, and `containerd` is Docker with that image store. */
export type BoxEngine = 'docker' | 'containerd' | 'podman' | 'rootless';

/** The engine of the box that this process runs in, if any. */
export const boxEngine = process.env['BOX_ENGINE'] as BoxEngine | undefined;

const PROGRAMS: Readonly<Record<BoxEngine, string>> = {
  docker: 'docker dockerd containerd runc iptables',
  containerd: 'runc iptables docker-registry',
  podman: 'podman crun catatonit iptables',
  rootless: 'podman crun catatonit newuidmap',
};

/** Returns why a box with this engine and these other programs cannot run here, or false if it can. */
export function skipUnlessBox(engine: BoxEngine, ...others: readonly string[]): string | false {
  if (engine === 'containerd' && process.env['TEST_DOCKER_BIN'] === undefined)
    return 'needs Docker 26 or later in TEST_DOCKER_BIN (see .ci/unpack-docker)';
  const programs = [PROGRAMS[engine], 'busybox tini ip', ...others].join(' ');
  const probe = `PATH=$PATH:/usr/sbin:/sbin; type ${programs} &&
    group=$(findmnt -nfo TARGET -t cgroup2)$(sed -n 's/^0:://p' /proc/self/cgroup)/skein-probe-$$ &&
    mkdir "$group" && rmdir "$group" && unshare --net --pid --fork --mount-proc --cgroup true`;
  if (process.getuid?.() === 0 && spawnSync('bash', ['-c', probe]).status === 0) return false;
  return `needs root, a writable cgroup v2 hierarchy, and the programs ${programs}`;
}

/**
 * Runs a test file in a box. Fails with the file's report unless all of its tests pass, and at
 * least one has run. The file finds out from `boxEngine` that it is in a box.
 *
 * @param nodeOptions Options for Node.js, such as `--test-name-pattern`.
 * @param environment The environment variables of the box.
 */
export async function testInBox(
  engine: BoxEngine,
  file: string,
  nodeOptions: readonly string[] = [],
  environment: NodeJS.ProcessEnv = process.env,
): Promise<void> {
  // With this variable, the inner tests would report in the binary format of the outer runner.
  const { NODE_TEST_CONTEXT: _, ...env } = environment;
  const command = [process.execPath, '--test-reporter=tap', ...nodeOptions, file];
  const box = spawn('setpriv', ['--pdeathsig', 'TERM', 'bash', ENGINE_BOX, engine, ...command], {
    env,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const [report, errors] = await Promise.all([
    text(box.stdout),
    text(box.stderr),
    once(box, 'exit'),
  ]);
  assert.equal(box.exitCode, 0, report + errors);
  assert.match(report, /^# pass [1-9]/m);
}
