/** Tests the output of `skein up` and its handling of signals, with a fake node. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import test from 'node:test';
import { nodeId } from '../../../src/core/lib/ids.ts';
import { fingerprintOf } from '../../../src/io/key/cluster-key.ts';
import { saveClusterKey } from '../../../src/io/key/save-key.ts';
import { SkeinError } from '../../../src/errors.ts';
import type {
  NodeExit,
  RunningNode,
  StartExtra,
  StopMode,
} from '../../../src/start/running-node.ts';
import type { NodeOptions } from '../../../src/options.ts';
import { FakeNode } from '../../support/fake-node.ts';
import { TestBed, parseLines } from '../harness.ts';
import { sharedBlobs } from '../../support/node-blobs.ts';

const secret = 'c2VjcmV0LWtleS1vZi10aGUtY2x1c3Rlcg';

function fakeStart(isNewKey: boolean, overrides: Partial<RunningNode> = {}) {
  const exit = Promise.withResolvers<NodeExit>();
  const stops: StopMode[] = [];
  const given: NodeOptions[] = [];
  const api = new FakeNode();
  const text = 'node dist/node.js --bootstrap /ip4/192.168.1.5/tcp/9000';
  const node: RunningNode = {
    api,
    blobs: sharedBlobs(),
    nodeId: api.cluster.node.nodeId,
    name: 'box-NodeAA',
    clusterName: 'skein',
    addresses: ['/ip4/127.0.0.1/tcp/9000', '/ip4/192.168.1.5/tcp/9000'],
    joinLines: [isNewKey ? { text, textWithKey: `SKEIN_KEY=${secret} ${text}` } : { text }],
    httpUrl: 'http://127.0.0.1:8080',
    httpAccess: 'anyone with the token in /config/http.token',
    loginLink: () => 'http://127.0.0.1:8080/#login=secret-code',
    socketPath: '/data/0/node.sock',
    dataDir: '/data/0',
    stop: (mode) => {
      stops.push(mode);
      if (mode === 'now') exit.resolve({ code: 0 });
      return exit.promise.then(() => undefined);
    },
    exited: exit.promise,
    ...overrides,
  };
  const startNode = async (options: NodeOptions): Promise<RunningNode> => {
    given.push(options);
    return node;
  };
  return { api, startNode, stops, given, exit };
}

test('on a terminal, the startup banner shows the web UI address and suggests `skein invite`', async (t) => {
  const bed = new TestBed(t);
  const { startNode, exit } = fakeStart(true);
  const running = bed.start([], { startNode, tty: true, env: { NO_COLOR: '1' } });
  await running.saw(/add a node/);
  exit.resolve({ code: 0 });
  const { code, stdout } = await running.done;
  assert.equal(code, 0);
  assert.match(stdout, /^skein \d+\.\d+\.\d+\n/);
  assert.equal(
    stdout.slice(stdout.indexOf('\n') + 1).replace(/\d\d:\d\d:00\.000 INFO/, '12:01:00.000 INFO'),
    [
      '  Node     box-NodeAA',
      '  Cluster  skein',
      '  Data     /data/0',
      '  Address  /ip4/192.168.1.5/tcp/9000',
      '  Web UI   http://127.0.0.1:8080/#login=secret-code',
      '  Access   anyone with the token in /config/http.token',
      '',
      'To add a node, run `node dist/node.js invite` in another terminal.',
      '',
      '12:01:00.000 INFO  box-NodeAA has stopped',
      '',
    ].join('\n'),
  );
});

test('`skein up` does not print an existing cluster key', async (t) => {
  const bed = new TestBed(t);
  const { startNode, exit } = fakeStart(false);
  const running = bed.start(['up', '--log-format', 'pretty'], {
    startNode,
    env: { SKEIN_KEY: secret },
  });
  await running.saw(/add a node/);
  exit.resolve({ code: 0 });
  const { stdout } = await running.done;
  assert.equal(stdout.includes(secret), false);
});

test('the banner has a login link only on a terminal, and not with SKEIN_HIDE_TOKEN', async (t) => {
  const bed = new TestBed(t);
  const banner = async (tty: boolean, env: Record<string, string> = {}): Promise<string> => {
    const { startNode, exit } = fakeStart(true);
    const running = bed.start(['up', '--log-format', 'pretty'], { startNode, tty, env });
    await running.saw(/add a node/);
    exit.resolve({ code: 0 });
    return (await running.done).stdout;
  };
  assert.match(await banner(true), /#login=secret-code/);
  assert.doesNotMatch(await banner(false), /secret-code/);
  assert.doesNotMatch(await banner(true, { SKEIN_HIDE_TOKEN: '1' }), /secret-code/);
});

test('local trust is off unless --local-trust turns it on', async (t) => {
  const bed = new TestBed(t);
  const trusts = async (flags: string[], env: Record<string, string> = {}): Promise<boolean> => {
    const { startNode, exit, given } = fakeStart(false);
    exit.resolve({ code: 0 });
    assert.equal((await bed.run(['up', ...flags], { startNode, env })).code, 0);
    return given[0]!.localTrust === true;
  };
  assert.equal(await trusts([]), false);
  assert.equal(await trusts(['--local-trust']), true);
  assert.equal(await trusts([], { SKEIN_LOCAL_TRUST: '1' }), true);
  assert.equal(await trusts(['--no-local-trust'], { SKEIN_LOCAL_TRUST: '1' }), false);
  assert.equal(await trusts(['--no-local-trust', '--hide-token']), false);
});

test('the startup banner shows the preferred address, with a warning if it is loopback', async (t) => {
  const bed = new TestBed(t);
  const banner = async (addresses: readonly string[], ...flags: string[]): Promise<string> => {
    const joinLines = addresses.map((address) => ({ text: `skein --bootstrap ${address}` }));
    const { startNode, exit } = fakeStart(false, { joinLines });
    exit.resolve({ code: 0 });
    return (await bed.run(['--log-format', 'pretty', ...flags], { startNode })).stdout;
  };
  const several = await banner(['10.0.0.2:9000', '127.0.0.1:9000']);
  assert.match(several, /Address {2}10\.0\.0\.2:9000\n/);
  assert.match(await banner(['127.0.0.1:9000']), /only a loopback address/);
  assert.match(await banner(['10.0.0.2:9000'], '--data-dir', '/d'), /invite --data-dir \/d`/);
  assert.doesNotMatch(several, /NodeAAAA/);
  assert.match(await banner([], '--log-level', 'debug'), /DEBUG box-NodeAA has started/);
});

test('without a terminal, `skein up` prints JSON lines and omits the cluster key', async (t) => {
  const bed = new TestBed(t);
  const { startNode, exit, given } = fakeStart(true);
  const running = bed.start(
    [
      '--name',
      'box',
      '--bootstrap',
      'other:9001',
      '--bootstrap',
      '10.0.0.1',
      '--no-mdns',
      '--label',
      'gpu',
      '--label',
      'disk=ssd',
      '--http-host',
      '0.0.0.0',
    ],
    { startNode, env: { SKEIN_SLTOS: '3' } },
  );
  await running.saw(/node-started/);
  exit.resolve({ code: 0 });
  const { stdout } = await running.done;
  assert.match(stdout, /"noted":\{"option-suspect":1,"node-started":1\}/);
  const lines = parseLines(stdout) as unknown as Record<string, unknown>[];
  const started = lines.find((line) => line['event'] === 'node-started');
  assert.deepEqual(started?.['join'], ['node dist/node.js --bootstrap /ip4/192.168.1.5/tcp/9000']);
  assert.equal(stdout.includes(secret), false);
  const warnings = lines
    .filter((line) => line['level'] === 'warn')
    .map((line) => String(line['msg']));
  assert.match(warnings[0] ?? '', /SKEIN_SLTOS is not known; did you mean SKEIN_SLOTS\?/);
  assert.equal(started?.['httpAccess'], 'anyone with the token in /config/http.token');
  assert.equal(stdout.includes('secret-code'), false);
  const [options] = given;
  assert.deepEqual(
    [options?.name, options?.bootstrap, options?.mdns, options?.vote, options?.labels],
    [
      'box',
      ['/dns/other/tcp/9001', '/ip4/10.0.0.1/tcp/9000'],
      false,
      true,
      { gpu: '', disk: 'ssd' },
    ],
  );
});

test('the first signal drains the node, and the second exits immediately', async (t) => {
  const bed = new TestBed(t);
  const { startNode, stops } = fakeStart(false);
  const running = bed.start([], { startNode });
  await running.saw(/node-started/);
  running.signal('SIGTERM');
  await running.saw(/SIGTERM: draining/);
  assert.deepEqual(stops, ['drain']);
  running.signal('SIGINT');
  const { code } = await running.done;
  assert.deepEqual(stops, ['drain', 'now']);
  assert.equal(code, 0);
});

for (const areInterrupted of [false, true])
  test(`a second SIGTERM ${areInterrupted ? 'is ignored if the modules were' : 'stops the node if it alone was'} signalled`, async (t) => {
    const { startNode, stops, exit } = fakeStart(false);
    let report = (): void => {};
    const running = new TestBed(t).start([], {
      startNode: (options, { observer }) => {
        report = () =>
          observer.notify({ level: 'info', event: 'modules-interrupted', message: '' });
        return startNode(options);
      },
    });
    await running.saw(/node-started/);
    t.mock.timers.enable({ apis: ['setTimeout'] });
    running.signal('SIGTERM');
    running.signal('SIGTERM');
    if (areInterrupted) report();
    t.mock.timers.runAll();
    t.mock.timers.reset();
    exit.resolve({ code: 0 });
    await running.done;
    assert.deepEqual(stops, areInterrupted ? ['drain'] : ['drain', 'now']);
  });

test('closing the terminal drains the node unless SIGHUP is ignored', async (t) => {
  const bed = new TestBed(t);
  const { startNode, stops, exit } = fakeStart(false);
  const running = bed.start([], { startNode });
  await running.saw(/node-started/);
  for (let time = 0; time < 3; time++) running.signal('SIGHUP');
  await running.saw(/SIGHUP, as from a closed terminal: draining/);
  assert.deepEqual(stops, ['drain']);
  exit.resolve({ code: 0 });
  assert.equal((await running.done).code, 0);
  const other = fakeStart(false);
  const outliving = bed.start([], { startNode: other.startNode, ignoresHangup: true });
  await outliving.saw(/node-started/);
  outliving.signal('SIGHUP');
  assert.deepEqual(other.stops, []);
  outliving.signal('SIGTERM');
  assert.deepEqual(other.stops, ['drain']);
  other.exit.resolve({ code: 0 });
  await outliving.done;
});

test('SIGUSR1 and SIGUSR2 drain the node, and never stop it immediately', async (t) => {
  // `node --test` listens for SIGUSR2 itself.
  const listeners = process.listeners('SIGUSR2');
  process.removeAllListeners('SIGUSR2');
  t.after(() => {
    for (const listener of listeners) process.on('SIGUSR2', listener);
  });
  for (const first of ['SIGUSR1', 'SIGUSR2'] as const) {
    const { startNode, stops, exit } = fakeStart(false);
    const running = new TestBed(t).start([], { startNode });
    await running.saw(/node-started/);
    running.signal(first);
    assert.deepEqual(stops, ['drain']);
    for (const signal of ['SIGUSR1', 'SIGUSR2'] as const) running.signal(signal);
    assert.deepEqual(stops, ['drain']);
    exit.resolve({ code: 0 });
    assert.equal((await running.done).code, 0);
  }
});

test('SIGUSR2 does not drain the node if an option of Node.js uses it', async (t) => {
  const writeSnapshot = t.mock.fn();
  process.on('SIGUSR2', writeSnapshot);
  t.after(() => process.off('SIGUSR2', writeSnapshot));
  const { startNode, stops, exit } = fakeStart(false);
  const running = new TestBed(t).start([], { startNode });
  await running.saw(/node-started/);
  running.signal('SIGUSR2');
  assert.deepEqual(stops, []);
  exit.resolve({ code: 0 });
  assert.equal((await running.done).code, 0);
});

test('a signal during startup is handled once the node has started', async (t) => {
  const bed = new TestBed(t);
  const { startNode, stops, exit } = fakeStart(false);
  const gate = Promise.withResolvers<void>();
  const running = bed.start([], {
    startNode: (options) => gate.promise.then(() => startNode(options)),
  });
  await new Promise(setImmediate);
  running.signal('SIGINT');
  gate.resolve();
  await running.saw(/node-started/);
  assert.deepEqual(stops, ['drain']);
  exit.resolve({ code: 0 });
  await running.done;
});

test('a node that stops or fails to start reports the reason and an exit code', async (t) => {
  const bed = new TestBed(t);
  const { startNode, exit } = fakeStart(false);
  const running = bed.start([], { startNode });
  await running.saw(/node-started/);
  exit.resolve({ code: 1, error: new SkeinError('DISK_FAILED', 'no space left') });
  const ended = await running.done;
  assert.equal(ended.code, 70);
  assert.match(ended.stderr, /error DISK_FAILED: no space left\nhint: /);
  const locked = await bed.run([], {
    startNode: () => Promise.reject(new SkeinError('DATA_DIR_LOCKED', 'in use')),
  });
  assert.equal(locked.code, 6);
});

/** Starts `skein up`, and saves a key as `skein join` does. Each start gets a new fake node. */
async function invitedNode(bed: TestBed, argv: string[] = [], env: Record<string, string> = {}) {
  const starts: (ReturnType<typeof fakeStart> & StartExtra)[] = [];
  const running = bed.start(argv, {
    env,
    startNode: (options, extra) => {
      starts.push({ ...fakeStart(false), ...extra });
      return starts.at(-1)!.startNode(options);
    },
  });
  await running.saw(/node-started/);
  const key = Buffer.alloc(32, 7).toString('base64url');
  saveClusterKey({ key, inviters: ['inviter'], env: bed.env });
  const first = starts[0]!;
  first.api.members = first.api.members.filter(({ self }) => self);
  const requestJoin = (): void =>
    first.onJoinRequest!({
      fingerprint: fingerprintOf(key),
      clusterName: 'skein',
      profile: 'default',
      addresses: ['127.0.0.1:7'],
      inviters: ['inviter'],
    });
  return { running, starts, first, requestJoin };
}

test('an invited node drains, and restarts once in the same data directory', async (t) => {
  const { running, starts, first, requestJoin } = await invitedNode(new TestBed(t));
  requestJoin();
  requestJoin();
  assert.deepEqual(new Set(first.stops), new Set(['drain']));
  first.exit.resolve({ code: 0 });
  await running.saw(/node-started.*node-started/s);
  const { given, stops, exit } = starts[1]!;
  assert.equal(given[0]!.dataDir, '/data/0');
  assert.deepEqual(given[0]!.bootstrap, ['/ip4/127.0.0.1/tcp/7']);
  assert.deepEqual(stops, []);
  exit.resolve({ code: 0 });
  assert.equal((await running.done).code, 0);
});

test('a member of a larger cluster restarts only if its own cluster invites it', async (t) => {
  const { running, first, requestJoin } = await invitedNode(new TestBed(t));
  const own = first.api.members[0]!;
  const other = { ...own, self: false, name: 'tower', nodeId: nodeId('tower') };
  for (const state of ['alive', 'dead'] as const) {
    first.api.members = [own, { ...other, state }];
    assert.throws(requestJoin, /in a cluster with tower/);
  }
  assert.equal(first.stops.length, 0);
  first.api.members = [own, { ...other, state: 'dead', nodeId: nodeId('inviter') }];
  requestJoin();
  assert.deepEqual(first.stops, ['drain']);
  running.signal('SIGTERM');
  first.exit.resolve({ code: 0 });
  await running.done;
});

test('a signal cancels the restart of an invited node', async (t) => {
  const { running, starts, first, requestJoin } = await invitedNode(new TestBed(t));
  requestJoin();
  running.signal('SIGTERM');
  assert.throws(requestJoin, /is stopping/);
  first.exit.resolve({ code: 0 });
  await running.done;
  assert.equal(starts.length, 1);
});

test('a node whose own settings name another cluster refuses to join, and keeps running', async (t) => {
  const bed = new TestBed(t);
  const cases: [string[], Record<string, string>, RegExp][] = [
    [['--key-file', join(bed.home, 'own.key')], {}, /its own key file/],
    [['--cluster-name', 'other'], {}, /started with --cluster-name,/],
    [[], { SKEIN_PROFILE: 'wired', SKEIN_KEY: secret }, /with SKEIN_KEY and SKEIN_PROFILE,/],
  ];
  for (const [argv, env, reason] of cases) {
    const { running, first, requestJoin } = await invitedNode(bed, argv, env);
    assert.throws(requestJoin, reason);
    assert.deepEqual(first.stops, []);
    first.exit.resolve({ code: 0 });
    await running.done;
  }
});

test('SKEIN_CLONE_EXIT_CODE changes the exit code of a clone, and of no other failure', async (t) => {
  const cases = [
    ['NODE_CLONED', '', 6],
    ['NODE_CLONED', '78', 78],
    ['NODE_CLONED', '0', 0],
    ['LOG_DAMAGED', '78', 6],
  ] as const;
  for (const [code, wanted, expected] of cases) {
    const { startNode, exit } = fakeStart(false);
    exit.resolve({ code: 1, error: new SkeinError(code, 'it has stopped') });
    const result = await new TestBed(t).run(['up'], {
      startNode,
      env: { SKEIN_CLONE_EXIT_CODE: wanted },
    });
    assert.equal(result.code, expected, `${code} with ${wanted}`);
    assert.match(result.stderr, new RegExp(`${code}: it has stopped`));
  }
});
