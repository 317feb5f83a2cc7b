/** The programs that the `home` benchmark compares. Each gets its own hosts, with two slots each. */
import { until } from '../../test/e2e/support/until.ts';
import type { HomeCluster } from '../../test/hosts/support/home-cluster.ts';
import { applyRow, timeBatch } from './batch.ts';
import type { Row } from './rows.ts';

export const SSHD = '/usr/sbin/sshd';
const SSH_PORT = 2222;
const FAST_MBIT = 1000;

export interface Contender {
  start(home: HomeCluster): Promise<void>;
  /** Returns the seconds that the row takes. Its inputs are in a directory with its name. */
  time(home: HomeCluster, row: Row): Promise<number>;
}

export function firstBatchOf({ name }: Row): string {
  return `${name}-first`;
}

const skein: Contender = {
  async start(home) {
    await home.form(undefined, 'skein --slots 2');
  },
  async time(home, row) {
    if (row.isSecondBatch === true) await timeExec(home, row, firstBatchOf(row));
    return timeExec(home, row, row.name);
  },
};

async function timeExec(home: HomeCluster, row: Row, directory: string): Promise<number> {
  applyRow(home, row);
  const command = `skein exec ${row.flags ?? ''} -- crunch {} ${row.msPerMegabyte}`;
  const seconds = await timeBatch(home.desk, directory, command);
  // The remaining copies would slow the next batch down.
  for (const { link } of home.hosts) home.lan.setSpeed(link, FAST_MBIT);
  await home.copied();
  return seconds;
}

const parallel: Contender = {
  async start({ desk, tower, mini }) {
    const makeKey = "ssh-keygen -qt ed25519 -N '' -f key";
    const publicKey = await desk.run(`mkdir -m 700 .ssh && ${makeKey} && cat key.pub`);
    const settings = [
      `Port ${SSH_PORT}`,
      'IdentityFile ~/key',
      'StrictHostKeyChecking no',
      'LogLevel error',
      'ControlMaster auto',
      'ControlPersist yes',
      'ControlPath /tmp/ssh-%h',
    ];
    for (const host of [tower, mini]) {
      host.write('clients', `${publicKey}\n`);
      const options = '-o AuthorizedKeysFile=clients -o StrictModes=no -o PidFile=none';
      await host.run(`${makeKey} && ${SSHD} -f /dev/null -h ~/key -p ${SSH_PORT} ${options}`);
      settings.push(
        `Host ${host.name}`,
        `HostName ${host.link.address}`,
        `User ${await host.run('id -un')}`,
      );
    }
    desk.write('.ssh/config', `${settings.join('\n')}\n`);
    // All commands share these connections, which is the fastest way to run GNU parallel.
    for (const { name } of [tower, mini])
      await until(
        `${name} accepts SSH`,
        async () => (await desk.attempt(`ssh ${name} true`)).code === 0,
      );
  },
  time(home, row) {
    applyRow(home, row);
    const options = '--will-cite -S 2/:,2/tower,2/mini --trc {}.out';
    return timeBatch(
      home.desk,
      row.name,
      `parallel ${options} /opt/bin/crunch {} ${row.msPerMegabyte}`,
    );
  },
};

const oneHost: Contender = {
  start: () => Promise.resolve(),
  time(home, row) {
    applyRow(home, row);
    return timeBatch(home.desk, row.name, `xargs -P2 -I{} crunch {} ${row.msPerMegabyte}`);
  },
};

export const CONTENDERS = { Skein: skein, 'GNU parallel': parallel, 'one host': oneHost };
export type ContenderName = keyof typeof CONTENDERS;
