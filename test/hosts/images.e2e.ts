/**
 * Goal: an image that was built on one host runs on another without a registry. One host has Docker
 * and the other podman, each with its own image store and network namespace.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import test from 'node:test';
import { lanProblem, makeLan } from '../../sim/hosts/lan.ts';
import { until } from '../e2e/support/until.ts';
import { skipUnlessBox, TEST_IMAGE } from './support/engine-box.ts';
import { EngineHost } from './support/engine-host.ts';

const skip = skipUnlessBox('docker') || skipUnlessBox('podman') || lanProblem();
const noRegistry =
  spawnSync('docker-registry', ['--version']).status !== 0 && 'needs docker-registry';

/** The size of a layer that cannot be compressed. */
const BASE_BYTES = 4_000_000;
const PORT = 4100;
const REGISTRY = '127.0.0.1:5000';

async function startNode(host: EngineHost, peer: EngineHost): Promise<void> {
  await host.run(`skein --name ${host.engine} --label engine=${host.engine} --slots 3 --no-mdns \\
    --p2p-port ${PORT} --bootstrap ${peer.address}:${PORT} > node.log 2>&1 &`);
}

function build(host: EngineHost, name: string, from: string, top: string): Promise<string> {
  return host.run(`mkdir -p context; cd context; ${top} > top
    printf 'FROM ${from}\\nCOPY top /${name}\\n' > Dockerfile
    ${host.engine} build -q -t ${name}:dev .`);
}

/**
 * Runs modules on this host that fail unless the image's file `/app` has the expected content.
 * Returns the number of bytes that the host received meanwhile.
 */
async function runOn(
  host: EngineHost,
  image: string,
  expected: string,
  modules = 1,
): Promise<number> {
  const received = async (): Promise<number> =>
    Number(await host.run('cat /sys/class/net/eth0/statistics/rx_bytes'));
  const module = {
    container: image,
    requires: { labels: [`engine=${host.engine}`] },
    run: `grep -x ${expected} /app`,
  };
  const entries = Array.from({ length: modules }, (_, at) => [`m${at}`, module] as const);
  const pipeline = JSON.stringify({ name: 'images', modules: Object.fromEntries(entries) });
  const before = await received();
  await host.run(`echo '${pipeline}' > pipeline.json; skein run pipeline.json`);
  return (await received()) - before;
}

/** Returns how many layers each transfer to this host had. */
async function transfers(host: EngineHost): Promise<readonly string[]> {
  return (await host.run('cat node.log')).match(/\d+ of \d+ layers/g) ?? [];
}

test('images are transferred between Docker and podman', { skip }, async (t) => {
  const lan = makeLan(2);
  const env = { SKEIN_KEY: randomBytes(32).toString('base64url') };
  const docker = new EngineHost('docker', lan.host(0), env);
  const podman = new EngineHost('podman', lan.host(1), env);
  t.after(async () => {
    await Promise.all([docker.end(), podman.end()]);
    lan.end();
  });
  await Promise.all([startNode(docker, podman), startNode(podman, docker)]);
  await build(docker, 'base', TEST_IMAGE, `head -c ${BASE_BYTES} /dev/urandom`);
  await build(docker, 'app', 'base:dev', 'echo one');
  await until('both nodes', async () => {
    const nodes = await podman.run('skein node list -o json || true');
    return (nodes.includes('"docker"') && nodes.includes('"podman"')) || undefined;
  });

  await t.test(
    'an image built on one host is transferred once and runs on the other host',
    async () => {
      const bytes = await runOn(podman, 'app:dev', 'one', 2);
      assert.ok(bytes > BASE_BYTES && bytes < 2 * BASE_BYTES, `${bytes} bytes`);
      assert.equal((await transfers(podman)).length, 1);
    },
  );

  await t.test('after a change to the top layer, only that layer is transferred', async () => {
    await build(docker, 'app', 'base:dev', 'echo two');
    const bytes = await runOn(podman, 'app:dev', 'two');
    assert.ok(bytes < BASE_BYTES / 10, `${bytes} bytes`);
    assert.equal((await transfers(podman)).at(-1), '1 of 3 layers');
  });

  await t.test(
    'a host uses a newer image from another host without changing its local tag',
    async () => {
      const idInDocker = (): Promise<string> => docker.run('docker images -q app:dev');
      const own = await idInDocker();
      const [copy] = /localhost\/skein-image:\w+/.exec(
        await podman.run("podman images --format '{{.Repository}}:{{.Tag}}'"),
      )!;
      await build(podman, 'app', copy, 'echo three');
      const bytes = await runOn(docker, 'app:dev', 'three');
      assert.ok(bytes < BASE_BYTES / 10, `${bytes} bytes`);
      assert.deepEqual(await transfers(docker), ['1 of 4 layers']);
      assert.equal(await idInDocker(), own);
    },
  );

  // The registry listens on the loopback interface of one host, so only that node can pull.
  await t.test('one node pulls an image by its digest', { skip: noRegistry }, async () => {
    await build(docker, 'app', 'base:dev', 'echo four');
    const pushed = await docker.run(`
      echo "{ version: 0.1, http: { addr: '${REGISTRY}' }, storage: { filesystem: { rootdirectory: $PWD/registry } } }" > registry.yml
      docker-registry serve registry.yml > registry.log 2>&1 &
      until grep -q 'listening on' registry.log; do kill -0 $!; sleep 0.1; done
      docker tag app:dev ${REGISTRY}/app:1
      docker push ${REGISTRY}/app:1
      docker rmi app:dev ${REGISTRY}/app:1`);
    const [, digest] = /digest: (\S+)/.exec(pushed)!;
    await runOn(podman, `${REGISTRY}/app@${digest}`, 'four');
    assert.equal(await docker.run('grep -c "pulling image" node.log'), '1');
    assert.equal((await transfers(podman)).at(-1), '1 of 3 layers');
  });
});
