/** The implementation of `skein service install|status|logs|uninstall`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { SkeinError } from '../../../errors.ts';
import { GENERATED_MARK } from '../../../io/service/definition.ts';
import { launchd } from '../../../io/service/launchd.ts';
import type { ServiceManager, ServiceState } from '../../../io/service/manager.ts';
import { systemd } from '../../../io/service/systemd.ts';
import { exitCodes, type ExitCode } from '../../exit-codes.ts';
import { line, type CliIo } from '../../io.ts';
import { printOne, type Format } from '../../output/output.ts';
import { isRunning, stopNode } from './local-node.ts';
import { planService, type PlanFlags } from './service-plan.ts';

export interface ScopeFlags {
  readonly system?: boolean;
}

export interface InstallFlags extends ScopeFlags, PlanFlags {
  readonly print?: boolean;
  readonly replace?: boolean;
}

export interface StatusFlags extends ScopeFlags {
  readonly output: Format;
}

export interface LogsFlags extends ScopeFlags {
  readonly follow?: boolean;
  readonly lines: number;
}

export async function install(io: CliIo, flags: InstallFlags): Promise<ExitCode> {
  const isSystem = flags.system === true || (process.platform === 'linux' && isRoot());
  const manager = managerOf(io, isSystem);
  const plan = await planService(io, flags, isSystem);
  const text = manager.render(plan);
  if (flags.print === true) {
    io.stdout.writeData(text);
    return exitCodes.ok;
  }
  if (isSystem) requireRoot('install');
  refuseHandwritten(manager.file);
  if (flags.dataDir === undefined) refuseOtherDataDir(manager.file, text, plan.dataDir);
  await manager.prepare();
  const isOutside = (await manager.state()).pid === 0 && (await isRunning(plan.dataDir, io.env));
  save(manager.file, text);
  await manager.enable();
  line(io.stdout, `Installed ${manager.file}`);
  if (isOutside && flags.replace !== true) {
    line(
      io.stdout,
      [
        `A node is already running in ${plan.dataDir}, so the service was not started.`,
        startsText(manager, await manager.state()),
        'The service will be the same node, but without the flags that you passed to it. Save those with `skein config set`.',
        'To let the service take over now: skein service install --replace',
      ].join('\n'),
    );
    return exitCodes.ok;
  }
  if (isOutside) {
    line(io.stdout, `Draining the node that is running in ${plan.dataDir}`);
    await stopNode(io, plan.dataDir, false);
  }
  await manager.start().catch((cause: unknown) => {
    throw new SkeinError(
      'SERVICE_FAILED',
      'The service was installed, but the node failed to start',
      {
        hint: 'See why with `skein service logs`. The service keeps retrying until you uninstall it.',
      },
      { cause },
    );
  });
  line(io.stdout, `The node is running in ${plan.dataDir}.`);
  line(io.stdout, startsText(manager, await manager.state()));
  return exitCodes.ok;
}

export async function status(io: CliIo, flags: StatusFlags): Promise<ExitCode> {
  const manager = installed(io, flags)?.manager;
  if (manager === undefined) {
    printOne(io, flags.output, { installed: false, running: false }, '', () => NOT_INSTALLED);
    return exitCodes.runFailed;
  }
  const state = await manager.state();
  const { file } = manager;
  const running = state.pid !== 0;
  printOne(io, flags.output, { installed: true, running, file, ...state }, file, () =>
    [
      `${file}: ${state.state}${running ? `, process ${state.pid}` : ''}`,
      startsText(manager, state),
      ...(running
        ? []
        : ['See why with `skein service logs`, and start it with `skein service install`.']),
    ].join('\n'),
  );
  return running ? exitCodes.ok : exitCodes.runFailed;
}

export async function logs(io: CliIo, flags: LogsFlags): Promise<ExitCode> {
  const manager = installed(io, flags)?.manager;
  if (manager === undefined) throw new SkeinError('SERVICE_FAILED', NOT_INSTALLED);
  const [program, ...args] = manager.logCommand(flags.lines, flags.follow === true);
  const child = spawn(program, args, { env: io.env, stdio: ['ignore', 'pipe', 'pipe'] });
  child.stdout.setEncoding('utf8').on('data', (text: string) => io.stdout.writeData(text));
  child.stderr.setEncoding('utf8').on('data', (text: string) => io.stderr.write(text));
  const offs = (['SIGINT', 'SIGTERM'] as const).map((name) =>
    io.onSignal(name, () => child.kill()),
  );
  try {
    const [code] = (await once(child, 'close')) as [number | null];
    if (code === null || child.killed) return exitCodes.interrupted;
    if (code === 0) return exitCodes.ok;
    if (program === 'journalctl')
      line(io.stderr, 'If you may not read the journal, run: sudo journalctl --identifier=skein');
    return exitCodes.runFailed;
  } catch (error) {
    throw new SkeinError('SERVICE_FAILED', `Cannot run ${program}: ${(error as Error).message}`);
  } finally {
    for (const off of offs) off();
  }
}

export async function uninstall(io: CliIo, flags: ScopeFlags): Promise<ExitCode> {
  const found = installed(io, flags);
  if (found === undefined) {
    line(io.stdout, 'The service is not installed.');
    return exitCodes.ok;
  }
  if (found.isSystem) requireRoot('uninstall');
  refuseHandwritten(found.manager.file);
  await found.manager.remove();
  line(io.stdout, `Removed ${found.manager.file}. The node's data and keys were kept.`);
  return exitCodes.ok;
}

const NOT_INSTALLED = 'The service is not installed. Install it with: skein service install';

function startsText({ bootCommand }: ServiceManager, { starts }: ServiceState): string {
  if (starts === 'boot') return 'The service starts at boot.';
  if (starts === 'never') return 'The service is disabled, so it does not start at boot.';
  const remedy = bootCommand === '' ? '' : ` To start it at boot, run: ${bootCommand}`;
  return `The service runs only while you are logged in.${remedy}`;
}

function managerOf({ env }: CliIo, isSystem: boolean): ServiceManager {
  if (process.platform === 'linux') return systemd(isSystem, env);
  if (process.platform === 'darwin' && !isSystem) return launchd(env);
  throw new SkeinError(
    'SERVICE_FAILED',
    "Skein can install a service only for systemd on Linux, or as a user's agent on macOS",
    { hint: 'Let the service manager of this system run `skein up`.' },
  );
}

/** Returns the user's service if there is one, and otherwise the system's. */
function installed(
  io: CliIo,
  { system }: ScopeFlags,
): { readonly manager: ServiceManager; readonly isSystem: boolean } | undefined {
  const scopes = system === true ? [true] : process.platform === 'linux' ? [false, true] : [false];
  return scopes
    .map((isSystem) => ({ manager: managerOf(io, isSystem), isSystem }))
    .find(({ manager }) => existsSync(manager.file));
}

function isRoot(): boolean {
  return process.getuid?.() === 0;
}

function requireRoot(command: string): void {
  if (!isRoot())
    throw new SkeinError('SERVICE_FAILED', `Only root can ${command} a system service`, {
      hint: `Run: sudo env "PATH=$PATH" skein service ${command} --system`,
    });
}

function refuseHandwritten(file: string): void {
  if (existsSync(file) && !readFileSync(file, 'utf8').includes(GENERATED_MARK))
    throw new SkeinError('SERVICE_FAILED', `${file} was not written by Skein`, {
      hint: 'Nothing was changed. Stop that service and move the file away, or keep managing it yourself.',
    });
}

/** Another data directory would turn the installed service into another node, without its runs. */
function refuseOtherDataDir(file: string, text: string, dataDir: string): void {
  const dataDirIn = (unit: string): string | undefined => /--data-dir\S*\s+(.*)/.exec(unit)?.[1];
  if (existsSync(file) && dataDirIn(readFileSync(file, 'utf8')) !== dataDirIn(text))
    throw new SkeinError(
      'SERVICE_FAILED',
      `The installed service uses another data directory than ${dataDir}`,
      {
        hint: `Nothing was changed. Choose the directory with --data-dir; ${file} names the current one.`,
      },
    );
}

function save(file: string, text: string): void {
  try {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(`${file}.new`, text, { mode: 0o644, flush: true });
    renameSync(`${file}.new`, file);
  } catch (cause) {
    const message = `Cannot write ${file}: ${(cause as Error).message}`;
    throw new SkeinError('SERVICE_FAILED', message, {}, { cause });
  }
}
