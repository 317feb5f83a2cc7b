/** Controls the node's service as a launchd agent on macOS. */
import { mkdirSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { STOP_TIMEOUT_S } from './definition.ts';
import { LAUNCHD_LABEL, launchdAgent } from './launchd-agent.ts';
import { control, saveFile, type Environment, type ServiceManager } from './manager.ts';

const POLL_MS = 250;

export function launchd(env: Environment): ServiceManager {
  const library = join(env['HOME'] ?? homedir(), 'Library');
  const file = join(library, 'LaunchAgents', `${LAUNCHD_LABEL}.plist`);
  const logFile = join(library, 'Logs', 'skein.log');
  const domain = `gui/${process.getuid?.()}`;
  const target = `${domain}/${LAUNCHD_LABEL}`;
  /** Returns launchd's description of the agent, or '' if the agent is not loaded. */
  const describe = (): Promise<string> =>
    control(['launchctl', 'print', target], env).catch(() => '');
  /** Stops the node with a plain signal, because `bootout` kills an agent after at most 60 s. */
  const drain = async (pid: number): Promise<void> => {
    try {
      await control(['launchctl', 'kill', 'SIGTERM', target], env);
    } catch {
      // The node has just exited, or else `bootout` will stop it.
      return;
    }
    await waitWhile(async () => pidOf(await describe()) === pid);
  };
  const unload = async (): Promise<void> => {
    const shown = await describe();
    if (shown === '') return;
    if (pidOf(shown) !== 0) await drain(pidOf(shown));
    // `bootout` may return, even with an error, while the node is still draining.
    await control(['launchctl', 'bootout', target], env).catch(() => '');
    await waitWhile(async () => (await describe()) !== '');
  };
  return {
    file,
    bootCommand: '',
    render: (definition) => launchdAgent(definition, logFile),
    save({ command, environment, secrets }) {
      const text = launchdAgent({ command, environment: { ...environment, ...secrets } }, logFile);
      saveFile(file, text, secrets === undefined ? 0o644 : 0o600);
    },
    hosts: () => [],
    async prepare() {
      await control(
        ['launchctl', 'print', domain],
        env,
        'Log in at the desktop of this Mac first.',
      );
      mkdirSync(dirname(logFile), { recursive: true });
    },
    async enable() {
      await control(['launchctl', 'enable', target], env);
    },
    async start() {
      await unload();
      await control(['launchctl', 'bootstrap', domain, file], env);
    },
    async remove() {
      await unload();
      rmSync(file);
    },
    async state() {
      const shown = await describe();
      return {
        state: /^\s*state = (.+)$/m.exec(shown)?.[1] ?? 'not loaded',
        pid: pidOf(shown),
        starts: 'login',
      };
    },
    logCommand: (lines, follow) => ['tail', '-n', `${lines}`, ...(follow ? ['-F'] : []), logFile],
  };
}

/** Returns the process ID in the output of `launchctl print`, or 0 if the agent is not running. */
function pidOf(description: string): number {
  return Number(/^\s*pid = (\d+)$/m.exec(description)?.[1] ?? 0);
}

async function waitWhile(isStopping: () => Promise<boolean>): Promise<void> {
  const giveUpAt = performance.now() + STOP_TIMEOUT_S * 1000;
  while ((await isStopping()) && performance.now() < giveUpAt) await delay(POLL_MS);
}
