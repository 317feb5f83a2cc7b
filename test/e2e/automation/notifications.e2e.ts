/** Real nodes notify a real ntfy server, a real mail server and a webhook. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { globSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { missing, startMailpit, startNtfy, startWebhook } from '../../support/receivers.ts';
import { runCli } from '../support/cli.ts';
import { scenario } from '../support/scenario.ts';
import { script } from '../support/test-node.ts';
import { until } from '../support/until.ts';

const SECRET_PATH = 'hush-7f3a9c';
const options = { size: 3, skip: missing('ntfy', 'mailpit') };

scenario(
  'sends notifications for failures, recoveries and offline nodes',
  options,
  async (cluster, step, t) => {
    let status = 200;
    const [ntfy, mailpit, hook] = await Promise.all([
      startNtfy(t),
      startMailpit(t),
      startWebhook(t, (response) => response.writeHead(status).end()),
    ]);
    const leader = await cluster.leader();
    const node = cluster.others(leader)[0]!;
    const through = ['--data-dir', cluster.dataDir(node.name)];
    const skein = (...args: string[]): ReturnType<typeof runCli> =>
      runCli(cluster, [...args, ...through]);
    const pipeInto = (input: string, ...args: string[]): void => {
      const env = cluster.environmentOf('cli');
      const result = spawnSync(process.execPath, [script, ...args, ...through], { input, env });
      assert.equal(result.status, 0, String(result.stderr));
    };
    const pushed = (title: string): Promise<{ readonly message: string }> =>
      until(title, async () => (await ntfy.read('ops')).find((one) => one.title === title));
    const file = join(cluster.root, 'backup.yaml');
    const broken = join(cluster.root, 'broken');
    writeFileSync(
      file,
      `name: backup
notify: [{ url: '\${{ secrets.HOOK }}' }]
modules: { dump: { run: 'echo no such table; test ! -e "${broken}"' } }`,
    );

    await step('receivers are added and tested', async () => {
      assert.match((await skein('run', file)).stderr, /the secret HOOK does not exist/);
      pipeInto(`http://${hook.host}/${SECRET_PATH}\n`, 'secret', 'set', 'HOOK');
      pipeInto(`ntfy+http://${ntfy.host}/ops\n`, 'notify', 'add', 'phone');
      const mail = `smtp://${mailpit.host}?to=ops@example.test`;
      assert.equal((await skein('notify', 'add', 'mail', mail, '--on', 'failure')).code, 0);
      assert.equal((await skein('notify', 'test', 'phone')).code, 0);
      await pushed('Test notification from Skein');
    });

    await step('a failure and the recovery are reported', async () => {
      writeFileSync(broken, '');
      assert.equal((await skein('run', file)).code, 1);
      const { message } = await pushed('backup failed');
      assert.match(message, /^\| no such table$/m);
      const [, ...suggested] = message.split('\n').at(-1)!.split(' ');
      assert.match((await skein(...suggested)).stdout, /no such table/);
      const mail = await until('the mail', async () => (await mailpit.read())[0]);
      assert.equal(mail.Subject, '[Skein] backup failed');
      rmSync(broken);
      assert.equal((await skein('run', file)).code, 0);
      await pushed('backup recovered after 1 failed run');
      await until('the webhook', () =>
        hook.received.some(({ body }) => body['event'] === 'recovery'),
      );
      assert.deepEqual(
        [hook.received[0]!.url, hook.received[0]!.body['event']],
        [`/${SECRET_PATH}`, 'failure'],
      );
    });

    await step('a failed delivery is shown, without the secret part of the address', async () => {
      status = 404;
      pipeInto(`http://${hook.host}/${SECRET_PATH}`, 'notify', 'add', 'gone', '--on', 'offline');
      const tested = await skein('notify', 'test', 'gone');
      assert.equal(tested.code, 1);
      assert.match(tested.stdout, /404 Not Found/);
      await cluster.kill(leader);
      await pushed(`Node ${leader.name} is offline`);
      await until('the problem', async () => /gone.*404/s.test((await skein('status')).stdout));
      const list = (await skein('notify', 'list')).stdout;
      assert.match(list, /^gone .* failed: .*404/m);
      const replies = await Promise.all(
        ['status', 'receivers', 'audit', 'runs'].map((path) => node.get(`/api/v1/${path}`)),
      );
      const stored = globSync(`${cluster.dataDir(node.name)}/**`)
        .filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile() === true)
        .map((path) => readFileSync(path, 'latin1'));
      for (const text of [list, JSON.stringify(replies), cluster.story(), ...stored])
        assert.ok(!text.includes(SECRET_PATH));
      assert.match(JSON.stringify(replies), /"action":"receivers\.add","target":"gone"/);
    });

    await step('removing a failing receiver clears its error from the status', async () => {
      assert.equal((await skein('notify', 'rm', 'gone')).code, 0);
      await until('the status', async () => !(await skein('status')).stdout.includes('404 Not'));
      assert.equal((await skein('notify', 'test', 'gone')).code, 2);
    });
  },
);
