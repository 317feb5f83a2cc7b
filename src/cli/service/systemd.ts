/** Controls the node's service through systemd, either the system's instance or the user's. */
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { homedir, hostname, userInfo } from 'node:os';
import { join } from 'node:path';
import { control, saveFile, type Environment, type ServiceManager } from './manager.ts';
import { environmentFile, hostDropIn, systemdUnit } from './systemd-unit.ts';

const UNIT = 'skein.service';

export function systemd(isSystem: boolean, given: Environment): ServiceManager {
  const uid = String(process.getuid?.());
  // `su` and `sudo -u` do not set the variable through which systemctl finds the user's instance.
  const env = { XDG_RUNTIME_DIR: `/run/user/${uid}`, ...given };
  const configHome = given['XDG_CONFIG_HOME'] || join(given['HOME'] ?? homedir(), '.config');
  const file = join(isSystem ? '/etc/systemd/system' : join(configHome, 'systemd', 'user'), UNIT);
  const secretsFile = `${file}.env`;
  const systemctl = (args: readonly string[], hint?: string): Promise<string> =>
    control(['systemctl', ...(isSystem ? [] : ['--user']), ...args], env, hint);
  const lingers = async (): Promise<boolean> =>
    (await control(['loginctl', 'show-user', uid, '--property=Linger'], env).catch(() => ''))
      .trim()
      .endsWith('=yes');
  return {
    file,
    get bootCommand() {
      return `sudo loginctl enable-linger ${userInfo().username}`;
    },
    render: (definition) => systemdUnit(definition, secretsFile),
    hosts: () => hostsOf(file),
    save(definition) {
      for (const host of definition.hosts ?? []) saveFile(dropInOf(file, host), hostDropIn(host));
      if (definition.secrets === undefined) rmSync(secretsFile, { force: true });
      else saveFile(secretsFile, environmentFile(definition.secrets), 0o600);
      saveFile(file, systemdUnit(definition, secretsFile));
    },
    async prepare() {
      // Lingering starts the user's instance at boot and keeps it after logout. If it is refused,
      // `state` reports that the service starts only at login.
      if (!isSystem)
        await control(['loginctl', '--no-ask-password', 'enable-linger', uid], env).catch(() => '');
      await systemctl(
        ['show', '--property=Version'],
        isSystem
          ? 'This host must run systemd. With another init system, let it run `skein up`.'
          : 'Log in as this user directly, not through su, or install a system service: sudo skein service install --system',
      );
    },
    async enable() {
      await systemctl(['daemon-reload']);
      await systemctl(['enable', UNIT]);
    },
    async start() {
      await systemctl(['restart', UNIT]);
    },
    async remove() {
      if (hostsOf(file).some((host) => host !== hostname())) {
        await systemctl(['stop', UNIT]);
      } else {
        await systemctl(['disable', '--now', UNIT]);
        rmSync(file);
        rmSync(secretsFile, { force: true });
      }
      rmSync(dropInOf(file, hostname()), { force: true });
      await systemctl(['daemon-reload']);
    },
    async state() {
      const shown = await systemctl([
        'show',
        UNIT,
        '--property=ActiveState,SubState,MainPID,UnitFileState',
      ]);
      const value = (name: string): string =>
        new RegExp(`^${name}=(.*)$`, 'm').exec(shown)?.[1] ?? '';
      const whenEnabled = isSystem || (await lingers()) ? 'boot' : 'login';
      return {
        state: `${value('ActiveState')} (${value('SubState')})`,
        pid: Number(value('MainPID')),
        starts: value('UnitFileState') === 'enabled' ? whenEnabled : 'never',
      };
    },
    logCommand: (lines, follow) => [
      'journalctl',
      `${isSystem ? '--unit' : '--user-unit'}=${UNIT}`,
      `--lines=${lines}`,
      '--output=cat',
      '--no-pager',
      ...(follow ? ['--follow'] : []),
    ],
  };
}

/** Each host has its own file, so that hosts can install a shared unit at the same time. */
function dropInOf(unit: string, host: string): string {
  return join(`${unit}.d`, `skein-host-${host}.conf`);
}

function hostsOf(unit: string): string[] {
  const names = existsSync(`${unit}.d`) ? readdirSync(`${unit}.d`) : [];
  return names.flatMap((name) => /^skein-host-(.+)\.conf$/.exec(name)?.[1] ?? []).sort();
}
