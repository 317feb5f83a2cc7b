/** Finds this node's container engine, Docker or podman, and calls its command-line client. */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { performance } from 'node:perf_hooks';
import type { Program, ProgramResult } from '../../process/run-program.ts';
import { runAtLowPriority } from '../process/priority.ts';
import { findTool } from './tools.ts';
import { baseEnvironment } from '../shared/environment.ts';
import type { Confinement } from '../shared/confinement.ts';
import { probeError, type OnProbeError } from './probe-error.ts';

export interface Engine {
  /** The kind of engine. A `docker` command that is really podman counts as podman. */
  readonly name: 'docker' | 'podman';
  /** The absolute path of the client. */
  readonly path: string;
  /** Whether root inside a container is the node's own user outside. */
  readonly isRootless: boolean;
  /** Whether the node's groups mean nothing in a container, as in a virtual machine. */
  readonly hasOwnGroups?: boolean;
  /** Whether `--gpus` works only together with `--runtime=nvidia`, as on a Jetson. */
  readonly needsNvidiaRuntime?: boolean;
  /** Whether the engine says that it can limit memory, CPU and processes with cgroup v2. */
  readonly canLimit?: boolean;
  /** Whether the engine is known to accept `--cpu-shares`. */
  readonly hasCpuShares?: boolean;
}

/** Returns why a node with these restrictions must not use an engine, or '' if it may. */
export function confinementProblem(
  { name, isRootless, hasOwnGroups, canLimit }: Engine,
  { enforcesLimits, user }: Pick<Confinement, 'enforcesLimits' | 'user'>,
): string {
  if (user !== undefined && (isRootless || hasOwnGroups === true))
    return `${name} ${isRootless ? 'is rootless' : 'remaps user IDs'}, so it cannot run containers as the user of \`--module-user\``;
  if (enforcesLimits && canLimit !== true)
    return `${name} cannot apply \`--enforce-limits\`: it needs cgroup v2 with the controllers memory, cpu and pids`;
  return '';
}

/** An engine that does not answer within this time counts as down. */
const ANSWER_MS = 20_000;
/** The times for which a search that found an engine, or none, is reused. */
const FOUND_MS = 60_000;
const NOT_FOUND_MS = 4_000;

let known: Engine | undefined;
let search: Promise<Engine | undefined> | undefined;
let validUntil = 0;
let searchError = '';

/** Returns an engine that has answered recently, or undefined if there is none. Never rejects. */
export function findEngine(): Promise<Engine | undefined> {
  if (search !== undefined && performance.now() < validUntil) return search;
  validUntil = Infinity;
  search = searchEngines().then((engine) => {
    validUntil = performance.now() + (engine === undefined ? NOT_FOUND_MS : FOUND_MS);
    return (known = engine);
  });
  return search;
}

/** Returns the result of the last search, without starting another. */
export function knownEngine(): Engine | undefined {
  return known;
}

/** Returns why the last search that failed found no engine, or '' if none is installed. */
export function engineError(): string {
  return searchError;
}

/** Makes the next `findEngine` search again. Call it when the engine has failed. */
export function forgetEngine(): void {
  if (validUntil !== Infinity) validUntil = 0;
}

async function searchEngines(): Promise<Engine | undefined> {
  // A container gets the execution's directory at the same path, which a Windows path cannot be.
  if (process.platform === 'win32') return undefined;
  const installed = ['docker', 'podman'].map((name) => findTool(name, process.env['PATH'] ?? ''));
  const errors: string[] = [];
  // The engine in use comes first, because it has the images.
  for (const path of new Set([known?.path, ...installed])) {
    const engine =
      path === undefined ? undefined : await probeEngine(path, (error) => errors.push(error));
    if (engine !== undefined) return engine;
  }
  searchError = errors.join('; ');
  return undefined;
}

/** The parts of `info` that Docker (capitalised) or podman reports. */
interface EngineInfo {
  readonly OSType?: string;
  readonly ServerErrors?: readonly string[];
  readonly SecurityOptions?: readonly string[] | null;
  readonly Runtimes?: Readonly<Record<string, unknown>> | null;
  readonly CgroupVersion?: string;
  readonly MemoryLimit?: boolean;
  readonly CPUShares?: boolean;
  readonly PidsLimit?: boolean;
  readonly host?: {
    readonly cgroupVersion?: string;
    readonly cgroupManager?: string;
    readonly cgroupControllers?: readonly string[] | null;
    readonly serviceIsRemote?: boolean;
    readonly security?: { readonly rootless?: boolean };
  };
}

/** Returns the engine behind a client, or undefined if it cannot run Linux containers now. */
export async function probeEngine(
  path: string,
  onError?: OnProbeError,
): Promise<Engine | undefined> {
  const { ok, stdout, stderr } = await callEngine({ path }, ['info', '--format', '{{json .}}']);
  const failed = (reason: string): undefined => {
    onError?.(probeError(path, reason));
  };
  if (!ok) return failed(stderr.trim() || '`info` gave no answer');
  try {
    const info = JSON.parse(stdout) as EngineInfo;
    const { OSType, ServerErrors = [stderr], SecurityOptions, Runtimes, host } = info;
    const limits = {
      ...(hasControllers(info) && { canLimit: true }),
      ...(hasCpuShares(info) && { hasCpuShares: true }),
    };
    const isVirtual = process.platform !== 'linux';
    if (host !== undefined) {
      const isRootless = host.security?.rootless === true;
      // podman's remote client refuses `keep-groups`.
      const hasOwnGroups = isVirtual || (isRootless && host.serviceIsRemote === true);
      return { name: 'podman', path, isRootless, hasOwnGroups, ...limits };
    }
    // Without its daemon, Docker's client still succeeds, but leaves the server's fields empty.
    if (OSType !== 'linux')
      return failed(
        OSType ? `it runs ${OSType} containers, not Linux ones` : ServerErrors.join(' '),
      );
    const isRootless = SecurityOptions?.includes('name=rootless') === true;
    return {
      name: 'docker',
      path,
      isRootless,
      hasOwnGroups: isVirtual || isRootless || SecurityOptions?.includes('name=userns') === true,
      needsNvidiaRuntime: Runtimes?.['nvidia'] !== undefined && (await isJetson()),
      ...limits,
    };
  } catch {
    return failed(`\`info\` printed no JSON: ${stderr || stdout}`);
  }
}

/**
 * podman fails to start a container whose shares it cannot set. Without systemd, as inside another
 * container, it also lists controllers that it may not use.
 */
function hasCpuShares({ host, CPUShares }: EngineInfo): boolean {
  if (host === undefined) return CPUShares === true;
  const { cgroupVersion, cgroupManager, cgroupControllers } = host;
  return (
    cgroupVersion === 'v2' &&
    cgroupManager === 'systemd' &&
    cgroupControllers?.includes('cpu') === true
  );
}

function hasControllers({
  host,
  CgroupVersion,
  MemoryLimit,
  CPUShares,
  PidsLimit,
}: EngineInfo): boolean {
  if (host === undefined)
    return CgroupVersion === '2' && [MemoryLimit, CPUShares, PidsLimit].every(Boolean);
  const has = (controller: string): boolean =>
    host.cgroupControllers?.includes(controller) === true;
  return host.cgroupVersion === 'v2' && ['memory', 'cpu', 'pids'].every(has);
}

/** NVIDIA's Container Toolkit recognizes a Jetson by the same two files. */
async function isJetson(): Promise<boolean> {
  const family = await readFile('/sys/devices/soc0/family', 'utf8').catch(() => '');
  return /^tegra/i.test(family) || existsSync('/etc/nv_tegra_release');
}

/**
 * Returns the environment of the client. It is the node's, never a module's, whose `DOCKER_HOST`
 * would redirect the client.
 */
export function engineEnvironment(): Record<string, string> {
  return baseEnvironment(process.env);
}

/**
 * Runs the client to its end. It keeps the terminal, because it may use ssh or sudo.
 * @param nice The value of `--module-nice`, for a call that does heavy work.
 */
export function callEngine(
  { path }: Pick<Engine, 'path'>,
  args: readonly string[],
  timeoutMs = ANSWER_MS,
  streams: Pick<Program, 'input' | 'output' | 'signal'> = {},
  nice = 0,
): Promise<ProgramResult> {
  const program: Program = {
    ...streams,
    argv: [path, ...args],
    cwd: '/',
    env: engineEnvironment(),
    mode: 'foreground',
    timeoutMs,
  };
  return runAtLowPriority(program, nice);
}

/**
 * Expands a short name as Docker does, because podman refuses it: `node` becomes
 * `docker.io/library/node:latest`. An image ID is returned unchanged.
 */
export function expandImageName(name: string): string {
  if (/^(?:sha256:)?[0-9a-f]{64}$/.test(name)) return name;
  const [first = '', ...rest] = name.split('/');
  const hasRegistry = rest.length > 0 && /[.:A-Z]|^localhost$/.test(first);
  const registry = hasRegistry && first !== 'index.docker.io' ? first : 'docker.io';
  const path = hasRegistry ? rest.join('/') : name;
  const library = registry === 'docker.io' && !path.includes('/') ? 'library/' : '';
  return `${registry}/${library}${path}${/[:@]/.test(path) ? '' : ':latest'}`;
}
