/** A node that was started without the key asks for an invitation, and joins while it runs. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import test, { type TestContext } from 'node:test';
import { decodeInvitation } from '../../../src/cli/commands/setup/invitation.ts';
import { shellQuote } from '../../../src/core/text/shell-quote.ts';
import { TEST_MS_MAX } from '../../support/time-limits.ts';
import { until } from '../support/until.ts';

const SKEIN = [process.execPath, resolve(import.meta.dirname, '../../../dist/node.js')];
const UP = [...SKEIN, ...'--no-mdns --p2p-host 127.0.0.1 --p2p-port 0 --http-port 0'.split(' ')];
const skip = spawnSync('script', ['--version']).status !== 0 && 'needs `script` from util-linux';

/** A user with an empty home directory. */
function newUser(t: TestContext) {
  const home = mkdtempSync(join(tmpdir(), 'skein-invited-'));
  const DOCKER_HOST = `unix://${join(home, 'no-engine.sock')}`;
  const env = { PATH: process.env['PATH'], HOME: home, DOCKER_HOST, TERM: 'dumb' };
  const kills: (() => unknown)[] = [];
  const start = ([command = '', ...args]: readonly string[]) => {
    const child = spawn(command, args, { cwd: home, env });
    kills.push(() => child.kill('SIGKILL'));
    let text = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (bytes: Buffer) => (text += bytes.toString()));
    const saw = (pattern: RegExp): Promise<RegExpExecArray> =>
      until(String(pattern), () => pattern.exec(text) ?? assert.fail(text));
    return { child, saw, text: () => text };
  };
  const skein = async (...args: string[]): Promise<string> => {
    const { child, text } = start([...SKEIN, ...args]);
    assert.deepEqual(await once(child, 'close'), [0, null], text());
    return text();
  };
  t.after(async () => {
    await once(start([...SKEIN, 'stop', '--now']).child, 'close');
    for (const kill of kills) kill();
    rmSync(home, { recursive: true, force: true, maxRetries: 5 });
  });
  return { home, start, skein };
}

test('a running node joins with an invitation', { timeout: TEST_MS_MAX }, async (t) => {
  const host = newUser(t);
  host.start([...UP, '--name', 'anser', '--cluster-name', 'birds']);
  // `skein invite` must wait for a node that is still starting.
  await until('the lock', () => existsSync(join(host.home, '.local/share/skein/0/node.sock')));
  const invitation = /skein1_\S+/.exec(await host.skein('invite'))![0];
  const bootstrap = ['--bootstrap', decodeInvitation(invitation).addresses[0]!];

  await t.test('`skein join` lets running modules finish, and keeps the runs', async (t) => {
    const { home, start, skein } = newUser(t);
    const node = start([...UP, '--name', 'branta', ...bootstrap]);
    await node.saw(/Found a cluster at .* needs an invitation.* invite` on that host, and run/);
    const [, url] = await node.saw(/"httpUrl":"([^"]+)"/);
    const token = readFileSync(join(home, '.config/skein/http.token'), 'utf8').trim();
    const overTcp = await fetch(`${url}/api/v1/node:join`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', authorization: `Bearer ${token}` },
      body: JSON.stringify({
        fingerprint: '',
        clusterName: '',
        profile: '',
        addresses: [''],
        inviters: [''],
      }),
    });
    assert.match(await overTcp.text(), /cannot change clusters over TCP/);

    const run = `echo once >> ${home}/starts; until [ -e ${home}/go ]; do sleep 0.1; done; echo kept`;
    writeFileSync(
      join(home, 'p.yaml'),
      JSON.stringify({ name: 'earlier', modules: { m: { run } } }),
    );
    await skein('run', '-d', 'p.yaml');
    await node.saw(/module-started/);
    const joined = skein('join', invitation);
    await node.saw(/cluster-joining/);
    writeFileSync(join(home, 'go'), '');
    assert.match(await joined, /branta has joined the cluster "birds"/);
    assert.match(await host.skein('logs', 'latest'), /kept/);
    assert.equal(readFileSync(join(home, 'starts'), 'utf8'), 'once\n');
    assert.match(await skein('join', invitation), /branta is already in the cluster/);
    assert.match(await host.skein('exec', '--all-nodes', '--', 'echo', 'ready'), /branta: ready/);
    assert.doesNotMatch(node.text(), /no existing cluster/);
  });

  await t.test('a member of another cluster leaves its secrets behind', async (t) => {
    const { home, start, skein } = newUser(t);
    const first = start([...UP, '--name', 'desk']);
    await first.saw(/node-started/);
    const own = /skein1_\S+/.exec(await skein('invite'))![0];
    const second = start([...UP, '--bootstrap', decodeInvitation(own).addresses[0]!]);
    await until('the second node', async () => /2 nodes|2 online/.test(await skein('status')));

    const setting = start([...SKEIN, 'secret', 'set', 'BANK']).child;
    setting.stdin.end('company-password');
    assert.deepEqual(await once(setting, 'close'), [0, null]);
    for (const { child } of [second, first]) {
      child.kill('SIGTERM');
      await once(child, 'close');
    }

    const token = readFileSync(join(home, '.config/skein/http.token'), 'utf8').trim();
    assert.match(await skein('join', invitation), /belongs to another cluster/);
    const moved = start([...UP, '--name', 'desk']);
    const [aside] = await moved.saw(/\/[^ "]*previous-cluster-[^ "]*/);
    await until('the move', async () => (await host.skein('node', 'list')).includes('desk'));
    await host.skein('exec', '--node', 'desk', '--', 'true');
    assert.doesNotMatch(await host.skein('secret', 'list'), /BANK/);
    const [, url] = await moved.saw(/"httpUrl":"([^"]+)"/);
    const headers = { authorization: `Bearer ${token}` };
    assert.equal((await fetch(`${url}/api/v1/status`, { headers })).status, 401);

    const keyFile = join(home, '.config/skein/cluster.key.previous');
    const old = start([
      ...UP,
      '--data-dir',
      aside,
      '--key-file',
      keyFile,
      '--cluster-name',
      'skein',
    ]);
    await old.saw(/node-started/);
    await until('the old secret', async () =>
      (await skein('secret', 'list', '--data-dir', aside)).includes('BANK'),
    );
  });

  await t.test('the node reads its terminal only while in the foreground', { skip }, async (t) => {
    const { start, skein } = newUser(t);
    const terminal = start(['script', '-qc', 'bash --norc', '/dev/null']);
    const type = (text: string): void => void terminal.child.stdin.write(text);
    type(`${[...UP, '--name', 'cygnus', ...bootstrap].map(shellQuote).join(' ')}\n`);
    await terminal.saw(/paste the line/);
    type('nonsense\n');
    await terminal.saw(/This is not an invitation/);
    type('\u001a');
    await terminal.saw(/Stopped/);
    // While the shell sleeps, the second line waits in the terminal for anyone who reads it.
    type('bg; sleep 2\njobs\n');
    await terminal.saw(/Running/);
    await skein('node', 'list');
    type(`fg\nskein join ${invitation}\n`);
    await terminal.saw(/cygnus has joined the cluster "birds"/);
    assert.match(await host.skein('node', 'list'), /cygnus/);
  });
});
