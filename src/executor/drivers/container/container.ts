/**
 * The container of one module or service. Its main program only keeps it alive (`scripts.ts`), and
 * every shell is started in it separately, so that all steps of a module share it.
 */
import { join } from 'node:path';
import { assert } from '../../../core/lib/assert.ts';
import { optionValue } from '../../../core/lib/container-arguments.ts';
import { singleQuote } from '../../../core/text/shell-quote.ts';
import { SkeinError } from '../../../errors.ts';
import { confinementProblem, type Engine } from '../../capabilities/container-engine.ts';
import type { Usage } from '../../process/cgroups/cgroup.ts';
import { baseEnvironment } from '../../shared/environment.ts';
import { withGpus } from '../../shared/gpus.ts';
import { MARKER_VARIABLE } from '../../shared/messages.ts';
import { makeModuleDirectory } from '../../workdir/isolation/hand-over.ts';
import type { ExecutionDirectory } from '../../workdir/working-directory.ts';
import {
  startOf,
  type CommandInit,
  type CommandProcess,
  type CommandTools,
} from '../command/command-process.ts';
import type { Enclosure } from '../command/enclosure.ts';
import { shellAt, type Shell } from '../command/shell.ts';
import { Client } from './client.ts';
import { ContainerShell } from './container-shell.ts';
import { engineFor, lossFailure, startFailure } from './failures.ts';
import {
  containerName,
  forgetContainer,
  recordContainer,
  removeContainer,
  type ContainerRecord,
} from './leftovers.ts';
import {
  droppedLimits,
  memoryFailure,
  PREFER_FOR_OOM_KILL,
  usageOf,
  type ContainerLimits,
} from './limits.ts';
import { execAtLowPriority } from './priority.ts';
import type { ContainerRequest } from './request.ts';
import { runArguments, type ContainerSettings } from './run-arguments.ts';
import { commandScript, WATCHER_COMMAND } from './scripts.ts';

/** A container that is still running this long after a stop request is removed by force. */
const CLOSE_MS = 5_000;
/** The same, for a container that first gives its files back to the node's user. */
const RESTORE_OWNER_MS = 5 * 60_000;
/** The main program's description of the image is cut off beyond this length. */
const FACTS_LENGTH_MAX = 256 * 1024;

export interface ContainerInit extends Omit<
  ContainerSettings,
  'network' | 'confinement' | 'limits' | 'nice'
> {
  readonly request: ContainerRequest;
  /** Returns `ContainerSettings.network`. It is called when the container is opened. */
  readonly network: () => readonly string[];
  readonly isEffectful: boolean;
  readonly tools: Pick<CommandTools, 'shareRoots' | 'init' | 'killer' | 'cgroup'>;
}

interface Started {
  readonly engine: Engine;
  readonly client: Client;
  readonly record: ContainerRecord;
  readonly limits: ContainerLimits | undefined;
}

const unclosed = new Set<Container>();

/** Makes all containers of this supervisor end. */
export function closeContainers(): void {
  for (const container of unclosed) void container.close();
}

/** Returns the options that put a container on the node's network, unless it chooses its own. */
export function hostNetwork({ options }: ContainerRequest, hosts: readonly string[]): string[] {
  return optionValue(options, '--network') === undefined ? ['--network=host', ...hosts] : [];
}

/** @throws SkeinError MODULE_SPAWN if the engine cannot apply the node's restrictions. */
function restrictionsOf(
  engine: Engine,
  { init, cgroup }: ContainerInit['tools'],
): Pick<ContainerSettings, 'confinement' | 'limits'> {
  const { enforcesLimits = false, user, consent } = init;
  if (!enforcesLimits && user === undefined) return {};
  const { allowedOptions = [], allowedVolumes = [] } = consent ?? {};
  const confinement = { enforcesLimits, ...(user && { user }), allowedOptions, allowedVolumes };
  const problem = confinementProblem(engine, confinement);
  if (problem !== '') throw new SkeinError('MODULE_SPAWN', problem);
  const limits = cgroup?.limits;
  assert(enforcesLimits === (limits !== undefined), 'a job has limits if its node enforces them');
  return { confinement, limits };
}

export class Container implements Enclosure {
  readonly #init: ContainerInit;
  #started: Started | undefined;
  /** The `NAME=value` lines that the main program has printed. */
  #facts = '\n';
  /** The variables that every shell gets unless its module sets them. */
  #defaults: Readonly<Record<string, string>> = {};
  #closing: Promise<void> | undefined;
  #loss: SkeinError | undefined;
  #hasWarned = false;

  constructor(init: ContainerInit) {
    this.#init = init;
  }

  get inside(): Enclosure['inside'] {
    return { shell: this.#shell, path: this.#fact('path') ?? '' };
  }

  get loss(): SkeinError | undefined {
    return this.#loss;
  }

  get usage(): Usage | undefined {
    return usageOf(this.#fact);
  }

  get #shell(): Shell {
    const bash = this.#fact('bash') ?? '';
    if (bash !== '') return shellAt('bash', bash);
    return shellAt('sh', this.#fact('sh') || 'sh', this.#fact('pipefail') !== undefined);
  }

  readonly #fact = (name: string): string | undefined =>
    new RegExp(`\n${name}=(.*)\n`).exec(this.#facts)?.[1];

  async open(folder: ExecutionDirectory): Promise<void> {
    const { request, mark, sharesFiles, tools } = this.#init;
    const engine = await engineFor(request);
    if (this.#closing !== undefined) return;
    const { args, restoresOwner, limits } = runArguments(
      engine,
      {
        ...this.#init,
        network: this.#init.network(),
        shareRoots: tools.shareRoots,
        nice: tools.init.nice,
        ...restrictionsOf(engine, tools),
      },
      folder,
    );
    const record = { mark, path: engine.path, restoresOwner };
    const home = join(folder.path, 'home');
    if (sharesFiles) makeModuleDirectory(home);
    recordContainer(tools.init.workDir, record);
    const ready = Promise.withResolvers<void>();
    const client = new Client(engine, args, (bytes) => {
      if (this.#facts.length < FACTS_LENGTH_MAX) this.#facts += bytes.toString();
      if (this.#fact('ready') !== undefined) ready.resolve();
    });
    this.#started = { engine, client, record, limits };
    unclosed.add(this);
    await Promise.race([ready.promise, client.closed]);
    if (this.#closing !== undefined) return;
    if (this.#fact('ready') === undefined)
      throw client.spawnError?.message.includes('ENOENT') === false
        ? client.spawnError
        : await startFailure(engine, request, client.errors);
    const dropped = limits && droppedLimits(engine, limits, this.#fact);
    if (dropped !== undefined) throw dropped;
    // A user whom the image does not know has no home directory.
    const needsHome = this.#fact('home') === undefined;
    if (sharesFiles) this.#defaults = { ...baseEnvironment({}), ...(needsHome && { HOME: home }) };
  }

  start(init: CommandInit): CommandProcess {
    assert(this.#started !== undefined, 'a container must be opened before a shell starts in it');
    const { engine, client } = this.#started;
    const { mark, isEffectful } = this.#init;
    // Docker only warns about an option that it ignores, such as a limit that the kernel lacks.
    if (!this.#hasWarned)
      for (const warning of client.warnings)
        init.log.append(Buffer.from(`${engine.name}: ${warning}\n`));
    this.#hasWarned = true;
    // podman would take two control characters in a value for a request to detach.
    const keys = engine.name === 'podman' ? ['--detach-keys='] : [];
    const args = ['exec', '--interactive', ...keys, containerName(mark), ...WATCHER_COMMAND];
    return new ContainerShell(this.#scriptOf(init), init, {
      exec: (onData) => new Client(engine, args, onData),
      signal: (name, group) => client.write(`${name} ${group}\n`),
      explainLoss: async ({ spawnError, errors }) =>
        spawnError ?? (await lossFailure(engine, isEffectful, errors)),
    });
  }

  #scriptOf(init: CommandInit): string {
    const { gpus, sharesFiles, mark } = this.#init;
    // All shells have the container's mark, by which `close` finds them without the engine.
    const marked = { [MARKER_VARIABLE]: mark };
    const first = this.#started?.limits === undefined ? '' : `${PREFER_FOR_OOM_KILL}; `;
    const exec = (program: string): string =>
      execAtLowPriority(program, this.#fact('nice') ?? '', init.tools.init.nice);
    if (!sharesFiles) {
      const env = withGpus({ ...init.env, ...marked }, gpus, 'container');
      const { name, path } = this.#shell;
      const code = exec(
        `${singleQuote(path)} ${name === 'bash' ? '--norc ' : ''}-c 'eval "$SKEIN_COMMAND"'`,
      );
      return commandScript({ ...env, SKEIN_COMMAND: init.command }, first + code);
    }
    const inside = { ...init.tools.init, env: this.#defaults, openFiles: 0 };
    const tools = { ...init.tools, shell: this.#shell, init: inside };
    const { argv, env, cwd } = startOf({ ...init, tools });
    const code = `cd ${singleQuote(cwd)} && ${exec(argv.map(singleQuote).join(' '))}`;
    const variables = withGpus({ ...env, ...marked }, gpus, 'container');
    return commandScript(variables, `${first}export SKEIN_IMAGE_DIR="$(pwd -P)"; ${code}`);
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    if (this.#started === undefined) return;
    const { engine, client, record, limits } = this.#started;
    const { mark, isEffectful, tools } = this.#init;
    const kill = (wanted: string): Promise<boolean> =>
      tools.killer.kill({ groups: new Set(), owns: (found) => found === wanted, known: new Map() });
    client.write('end\n');
    // An engine that hangs would not pass the request on, so kill what the node can reach itself.
    void kill(mark);
    const hasExited = await client.end(record.restoresOwner ? RESTORE_OWNER_MS : CLOSE_MS);
    unclosed.delete(this);
    this.#loss = limits && memoryFailure(limits, this.#fact);
    if (hasExited && this.#fact('closed') !== undefined)
      return forgetContainer(tools.init.workDir, mark);
    await kill(`${mark}-container`);
    if (this.#fact('ready') !== undefined)
      this.#loss ??= await lossFailure(engine, isEffectful, client.errors);
    await removeContainer(tools.init.workDir, record);
  }
}
