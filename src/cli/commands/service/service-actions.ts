/** The implementation of `skein service install|status|logs|uninstall`. */
import { existsSync, readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { SkeinError, usageError } from '../../../errors.ts';
import { GENERATED_MARK } from '../../service/definition.ts';
import { launchd } from '../../service/launchd.ts';
import type { ServiceManager, ServiceState } from '../../service/manager.ts';
import { systemd } from '../../service/systemd.ts';
import { runProgram } from '../../../process/run-program.ts';
import { exitCodes, type ExitCode } from '../../exit-codes.ts';
import { line, type CliIo } from '../../io.ts';
import { printOne } from '../../output/output.ts';
import { isRunning, stopNode } from './local-node.ts';
import { moduleUserIn, prepareIsolation } from './service-isolation.ts';
import { planService, type ServicePlan } from './service-plan.ts';
import { defaultDirs, firstDataDir, otherHostOf } from '../../../io/data-dir/host-dirs.ts';
import type { InstallFlags, StatusFlags, LogsFlags, ScopeFlags } from './flags.ts';

export async function install(io: CliIo, flags: InstallFlags): Promise<ExitCode> {
  const isSystem = flags.system === true || (process.platform === 'linux' && isRoot());
  if (flags.isolate === true) refuseIsolation(isSystem);
  const manager = managerOf(io, isSystem);
  const before = definitionOf(manager);
  const plan = await planService(io, flags, isSystem, before);
  for (const warning of plan.warnings) line(io.stderr, `warning: ${warning}`);
  if (flags.print === true) {
    io.stdout.writeData(manager.render(plan));
    for (const name of Object.keys(plan.secrets ?? {}))
      line(
        io.stderr,
        `${name} contains credentials, so it is not printed. Without --print, it is saved in a private file.`,
      );
    return exitCodes.ok;
  }
  if (isSystem) requireRoot('install');
  refuseHandwritten(manager.file);
  if (flags.dataDir === undefined) refuseOtherDataDir(manager, plan);
  await manager.prepare();
  if (plan.isolation !== undefined) await prepareIsolation(io, plan.isolation, plan);
  const isOutside = (await manager.state()).pid === 0 && (await isRunning(plan.dataDir, io.env));
  manager.save({ ...plan, hosts: isSystem ? [] : hostsToAdd(manager, plan) });
  await manager.enable();
  line(io.stdout, `Installed ${manager.file}`);
  const hosts = manager.hosts();
  if (hosts.length > 1) line(io.stdout, `These hosts share it: ${hosts.join(', ')}`);
  if (isOutside && flags.replace !== true) {
    line(
      io.stdout,
      [
        `A node is already running in ${plan.dataDir}, so the service was not started.`,
        startsText(manager, await manager.state()),
        ...(plan.isolates ? ['Modules are not isolated until the service takes over.'] : []),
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
  for (const text of isolationLines(plan, moduleUserIn(before) !== undefined))
    line(io.stdout, text);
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
  const argv = manager.logCommand(flags.lines, flags.follow === true);
  const stop = new AbortController();
  const offs = (['SIGINT', 'SIGTERM'] as const).map((name) =>
    io.onSignal(name, () => stop.abort()),
  );
  const result = await runProgram({
    argv,
    env: io.env,
    mode: 'foreground',
    timeoutMs: Infinity,
    signal: stop.signal,
    onText: (text, stream) =>
      stream === 'stdout' ? io.stdout.writeData(text) : io.stderr.write(text),
  });
  for (const off of offs) off();
  if (result.ok) return exitCodes.ok;
  if ('error' in result)
    throw new SkeinError('SERVICE_FAILED', `Cannot run ${argv[0]}: ${result.error.message}`);
  if (result.end !== 'exited') return exitCodes.interrupted;
  if (argv[0] === 'journalctl')
    line(io.stderr, 'If you may not read the journal, run: sudo journalctl --identifier=skein');
  return exitCodes.runFailed;
}

export async function uninstall(io: CliIo, flags: ScopeFlags): Promise<ExitCode> {
  const found = installed(io, flags);
  if (found === undefined) {
    line(io.stdout, 'The service is not installed.');
    return exitCodes.ok;
  }
  if (found.isSystem) requireRoot('uninstall');
  refuseHandwritten(found.manager.file);
  const moduleUser = moduleUserIn(definitionOf(found.manager));
  await found.manager.remove();
  const { file } = found.manager;
  const removed = existsSync(file) ? `this host from ${file}, which other hosts still use` : file;
  line(io.stdout, `Removed ${removed}. The node's data and keys were kept.`);
  if (moduleUser !== undefined)
    line(io.stdout, `The user ${moduleUser} was kept too. To delete it: userdel -r ${moduleUser}`);
  return exitCodes.ok;
}

const NOT_INSTALLED = 'The service is not installed. Install it with: skein service install';

/** Returns the text of the installed unit or agent, or '' if there is none. */
function definitionOf({ file }: ServiceManager): string {
  return existsSync(file) ? readFileSync(file, 'utf8') : '';
}

function refuseIsolation(isSystem: boolean): void {
  if (process.platform !== 'linux')
    throw usageError(
      '--isolate is supported only on Linux with systemd',
      'Run the nodes of a shared cluster in Linux virtual machines.',
    );
  if (!isSystem)
    throw usageError(
      "--isolate requires --system, because a user's service cannot run modules as another user",
      'Run: sudo env "PATH=$PATH" skein service install --system --isolate',
    );
}

function isolationLines({ isolation, user }: ServicePlan, wasIsolated: boolean): string[] {
  if (isolation === undefined) return wasIsolated ? ['Modules are no longer isolated.'] : [];
  return [
    `Modules run as ${isolation.moduleUser}, and their limits are enforced.`,
    `Use the CLI as ${user}. Every TCP client needs a token; log in to the web UI with \`skein open\`.`,
    ...(wasIsolated
      ? []
      : [
          'Earlier modules could read the cluster key. Once `skein doctor` finds all nodes isolated, run `skein key rotate`.',
        ]),
  ];
}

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
    .find(({ manager }) => existsSync(manager.file) && isForThisHost(manager.hosts()));
}

function isForThisHost(hosts: readonly string[]): boolean {
  return hosts.length === 0 || hosts.includes(hostname());
}

/** A shared unit lists its hosts, or a node would start on every host that the user logs in to. */
function hostsToAdd(manager: ServiceManager, { environment, isHomeShared }: ServicePlan): string[] {
  if (manager.hosts().length > 0) return [hostname()];
  if (!isHomeShared) return [];
  // A unit without a list may be in use on any host that has a data directory.
  const earlier = existsSync(manager.file) ? defaultDirs(environment) : [];
  return [...earlier.flatMap(({ owner }) => owner?.name ?? []), hostname()];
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
function refuseOtherDataDir(manager: ServiceManager, plan: ServicePlan): void {
  const { file } = manager;
  if (!existsSync(file)) return;
  const dataDirIn = (unit: string): string | undefined => /--data-dir\S*\s+(.*)/.exec(unit)?.[1];
  const current = dataDirIn(readFileSync(file, 'utf8'));
  const isCurrent = (dir: string): boolean =>
    current === dataDirIn(manager.render({ ...plan, command: ['skein', '--data-dir', dir] }));
  if (isCurrent(plan.dataDir)) return;
  // A shared unit names no directory, or that of another host, which will find it again.
  const isPerHost =
    current === undefined ||
    defaultDirs(plan.environment).some(
      ({ path }) => isCurrent(path) && otherHostOf(path) !== undefined,
    );
  if (isPerHost && plan.dataDir === firstDataDir(plan.environment)) return;
  throw new SkeinError(
    'SERVICE_FAILED',
    `The installed service uses another data directory than ${plan.dataDir}`,
    {
      hint: `Nothing was changed. Choose the directory with --data-dir; ${current === undefined ? `the current one is ${firstDataDir(plan.environment)}` : `${file} names the current one`}.`,
    },
  );
}
