/** Goal: images travel between two hosts with containerd's image store and one with the classic store. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import test from 'node:test';
import { lanProblem, makeLan } from '../../sim/hosts/lan.ts';
import { until } from '../e2e/support/until.ts';
import { skipUnlessBox, TEST_IMAGE } from './support/engine-box.ts';
import { EngineHost } from './support/engine-host.ts';

const skip = skipUnlessBox('containerd') || skipUnlessBox('docker') || lanProblem();

const PORT = 4100;
/** Docker allows plain HTTP only on loopback, so the other hosts forward this address. */
const REGISTRY = '127.0.0.1:5000';

/** Returns a command that builds an image with this text in `/app`. */
function build(name: string, text: string): string {
  return `mkdir -p context; echo ${text} > context/app
    printf "FROM ${TEST_IMAGE}\\nCOPY app /\\n" > context/Dockerfile; docker build -q -t ${name} context`;
}

function on({ address }: EngineHost, command: string): object {
  return { requires: { labels: [`host=${address}`] }, run: command };
}

/** Returns a module that fails unless its image has this text in `/app`. */
function expect(host: EngineHost, container: string, text: string): object {
  return { ...on(host, `grep -x ${text} /app`), container };
}

/** Runs modules one after another. */
async function run(host: EngineHost, ...steps: readonly object[]): Promise<void> {
  const entries = steps.map(
    (step, at) => [`m${at}`, { ...step, needs: at === 0 ? [] : [`m${at - 1}`] }] as const,
  );
  const pipeline = JSON.stringify({ modules: Object.fromEntries(entries) });
  await host.run(`echo '${pipeline}' > pipeline.json; skein run pipeline.json`);
}

test("images are transferred to and from containerd's store", { skip }, async (t) => {
  const lan = makeLan(3);
  const env = { SKEIN_KEY: randomBytes(32).toString('base64url') };
  const first = new EngineHost('containerd', lan.host(0), env);
  const second = new EngineHost('containerd', lan.host(1), env);
  const classic = new EngineHost('docker', lan.host(2), env);
  const hosts = [first, second, classic];
  t.after(async () => {
    await Promise.all(hosts.map((host) => host.end()));
    lan.end();
  });
  for (const [at, host] of hosts.entries())
    await host.run(`skein --name host${at} --label host=${host.address} --no-mdns \\
      --p2p-port ${PORT} --bootstrap ${first.address}:${PORT} > node.log 2>&1 &`);
  await second.run(build('localhost/app', 'outdated'));
  await first.run(build('localhost/app', 'one'));
  await until('all nodes', async () => {
    const nodes = await first.run('skein node list -o json || true');
    return hosts.every((_, at) => nodes.includes(`"host${at}"`));
  });

  await t.test(
    'a run keeps its original image after a rebuild, with both the classic and containerd image stores',
    () =>
      run(
        first,
        expect(first, 'localhost/app', 'one'),
        on(first, build('localhost/app', 'two')),
        ...hosts.map((host) => expect(host, 'localhost/app', 'one')),
      ),
  );

  await t.test(
    "a newer image from Docker's classic image store runs on hosts that use the containerd store",
    async () => {
      await classic.run(build('localhost/app', 'three'));
      await run(first, ...[first, second].map((host) => expect(host, 'localhost/app', 'three')));
    },
  );

  await t.test(
    'a pulled image that shares layers with a transferred image runs on every host',
    async () => {
      const name = `${REGISTRY}/app:1`;
      const publish = (variable: string): string => `
      printf 'FROM localhost/app\\nENV ${variable}\\n' | docker build -q -t ${name} -
      docker push -q ${name}; docker rmi ${name}`;
      await classic.run(`
      echo "{ version: 0.1, http: { addr: ':5000' }, storage: { filesystem: { rootdirectory: $PWD/registry } } }" > registry.yml
      docker-registry serve registry.yml > registry.log 2>&1 &
      until grep -q 'listening on' registry.log; do kill -0 $!; sleep 0.1; done
      ${publish('PUSH=1')}`);
      for (const host of [first, second])
        await host.run(`"$NODE" -e "net.createServer((client) =>
          stream.pipeline(client, net.connect(5000, '${classic.address}'), client, () => {}),
        ).listen(5000, '127.0.0.1', () => console.log('ready'))" > forward.log 2>&1 &
        until grep -qs ready forward.log; do kill -0 $!; sleep 0.1; done`);
      await first.run(`docker pull -q ${name}`);
      // The other hosts must get the image that was pulled, not the one that now has its tag.
      await classic.run(publish('PUSH=2'));
      await run(
        first,
        ...hosts.map((host) => ({ ...on(host, 'test $PUSH = 1'), container: name })),
      );
      assert.equal(await second.run(`docker images -q ${name}`), '');
    },
  );
});
