/** Builds the command line that starts a container. */
import { resolve } from 'node:path';
import { isRootUser, optionValue, type Volume } from '../../../core/lib/container-arguments.ts';
import type { GpuDevice } from '../../../records/gpus.ts';
import type { Engine } from '../../capabilities/container-engine.ts';
import type { Confinement } from '../../shared/confinement.ts';
import { asNodeSees, FIXED_PATH } from '../../shared/fixed-path.ts';
import { gpuOptions } from '../../shared/gpus.ts';
import { MARKER_VARIABLE } from '../../shared/messages.ts';
import type { ExecutionDirectory } from '../../workdir/working-directory.ts';
import { allowOptions } from './allowed-options.ts';
import { allowVolumes } from './allowed-volumes.ts';
import { limitOptions, type ContainerLimits } from './limits.ts';
import { containerName, EXECUTION_LABEL } from './leftovers.ts';
import { priorityOptions } from './priority.ts';
import type { ContainerRequest } from './request.ts';
import { keeperScript } from './scripts.ts';

/** Docker refuses to start a container with a larger group ID. */
const GROUP_ID_MAX = 2 ** 31 - 1;

export interface ContainerSettings {
  readonly request: Omit<ContainerRequest, 'engine'>;
  /** The SKEIN_EXECUTION value of the shells inside. */
  readonly mark: string;
  /** Whether the container works in the execution's directory, as the node's user or as root. */
  readonly sharesFiles: boolean;
  /** The shares with the module's inputs. They are mounted together with the execution's directory. */
  readonly shareRoots?: readonly string[] | undefined;
  /** The options that connect the container, including `--network` unless it gets the default. */
  readonly network: readonly string[];
  readonly gpus: readonly GpuDevice[] | undefined;
  /** The node's restrictions, if it has any. */
  readonly confinement?: Confinement | undefined;
  /** The limits of the module, if the node enforces them. */
  readonly limits?: ContainerLimits | undefined;
  /** The value of `--module-nice`. Under limits, `requires.cpu` decides the shares instead. */
  readonly nice?: number | undefined;
}

export interface RunArguments {
  readonly args: readonly string[];
  /** Whether the container gives its files back to the node's user before it ends. */
  readonly restoresOwner: boolean;
  /** The limits that the arguments set. */
  readonly limits: ContainerLimits | undefined;
}

/** @throws SkeinError MODULE_SPAWN if the node does not allow an option or a volume. */
export function runArguments(
  engine: Engine,
  settings: ContainerSettings,
  folder: Pick<ExecutionDirectory, 'path' | 'work' | 'fixedRoot'>,
  nodeUser = `${process.getuid?.()}:${process.getgid?.()}`,
  nodeGroups: readonly number[] = process.getgroups?.() ?? [],
): RunArguments {
  const { request, mark, sharesFiles, network, gpus, confinement } = settings;
  const { options, limits } =
    confinement === undefined
      ? { options: request.options, limits: undefined }
      : allowOptions(request.options, confinement, settings.limits);
  const { fixedRoot } = folder;
  const volumes = allowVolumes(
    request.volumes.map((volume) => volumeOnNode(volume, fixedRoot)),
    confinement ?? { allowedVolumes: [] },
  );
  // An engine refuses two mounts at one path, and the module may have mounted a share itself.
  const shares = (settings.shareRoots ?? []).filter(
    (root) =>
      sharesFiles && !volumes.some(({ source, target }) => source === root && target === root),
  );
  const moduleUser = confinement?.user;
  const user = moduleUser === undefined ? nodeUser : `${moduleUser.uid}:${moduleUser.gid}`;
  const isRoot = isRootUser(optionValue(options, '--user') ?? '');
  // Under a rootless engine, root is the node's user, but may create files for other users.
  const restoresOwner = sharesFiles && isRoot && !isRootUser(user);
  const owner = engine.isRootless ? '0:0' : user;
  // The module user's primary group suffices for the execution's directory.
  const usesNode =
    (sharesFiles && moduleUser === undefined) ||
    shares.length > 0 ||
    mountsFromNode(request) ||
    (gpus?.length ?? 0) > 0;
  const args = [
    ['run', '--interactive', '--rm', '--pull=never'],
    // Without an init process, nothing would reap the orphans inside.
    ['--init'],
    // The engine would keep a copy of the output in which secrets are not masked.
    ['--log-driver=none'],
    [`--name=${containerName(mark)}`, `--label=${EXECUTION_LABEL}=${mark}`],
    // The mark lets the node kill the container even without the engine. That must not interrupt
    // the restoring of owners.
    restoresOwner ? [] : [`--env=${MARKER_VARIABLE}=${mark}-container`],
    // podman would pass on the node's proxy settings.
    engine.name === 'podman' ? ['--http-proxy=false'] : [],
    // SELinux would deny access to the mounts.
    ['--security-opt=label=disable'],
    sharesFiles ? [mount('bind', folder.path, folder.path, false)] : [],
    sharesFiles && fixedRoot !== undefined ? [mount('bind', fixedRoot, FIXED_PATH, false)] : [],
    (sharesFiles || moduleUser !== undefined) && !isRoot ? userOptions(engine, user) : [],
    moduleUser === undefined ? [] : ['--security-opt=no-new-privileges'],
    // Root needs the operator's consent, and could not use the working directory without capabilities.
    moduleUser === undefined || isRoot ? [] : ['--cap-drop=ALL'],
    usesNode ? groupOptions(engine, request, moduleUser?.groups ?? nodeGroups) : [],
    shares.map((root) => mount('bind', root, root, true)),
    volumes.map((volume) => volumeMount(volume, folder.work)),
    network,
    gpuOptions(engine.name, gpus),
    engine.needsNvidiaRuntime === true && gpus?.[0]?.vendor === 'nvidia'
      ? ['--runtime=nvidia']
      : [],
    ['--entrypoint=sh'],
    limits === undefined ? priorityOptions(engine, options, settings.nice) : [],
    options,
    limits === undefined ? [] : limitOptions(engine, limits),
    [
      request.reference,
      '-c',
      keeperScript(restoresOwner ? { owner, path: folder.path } : undefined, limits !== undefined),
    ],
  ].flat();
  return { args, restoresOwner, limits };
}

/** Returns the options under which the files that the container creates belong to the node's user. */
function userOptions({ name, isRootless }: Engine, nodeUser: string): string[] {
  if (!isRootless) return [`--user=${nodeUser}`];
  return name === 'podman' ? ['--userns=keep-id', `--user=${nodeUser}`] : ['--user=0:0'];
}

/** Whether the container may get files or devices of the node. */
function mountsFromNode({ volumes, options }: ContainerSettings['request']): boolean {
  const names = ['--volume', '-v', '--mount', '--device'];
  return volumes.length > 0 || names.some((name) => optionValue(options, name) !== undefined);
}

/**
 * Returns the options that give a container the groups of the node's user.
 * @param groups All of them, including the primary group.
 */
function groupOptions(
  { name, isRootless, hasOwnGroups }: Engine,
  { options }: ContainerSettings['request'],
  groups: readonly number[],
): string[] {
  const chosen = optionValue(options, '--group-add');
  // podman refuses `keep-groups` beside any other group.
  if (hasOwnGroups === true || chosen === 'keep-groups') return [];
  // A rootless engine cannot map the groups, but podman can leave them in place.
  if (isRootless)
    return name === 'podman' && chosen === undefined && groups.length > 1
      ? ['--group-add=keep-groups']
      : [];
  // A user namespace of the container's own may not have these IDs.
  const mappings = ['--userns', '--uidmap', '--gidmap'].map((option) =>
    optionValue(options, option),
  );
  if (mappings.some((value) => value !== undefined && value !== 'host')) return [];
  return groups.filter((id) => id <= GROUP_ID_MAX).map((id) => `--group-add=${id}`);
}

/** The engine does not have the fixed path, with which the source of a volume may begin. */
function volumeOnNode(volume: string, fixedRoot: string | undefined): string {
  return volume.replace(/^[^:]+(?=:)/, (source) => asNodeSees(source, fixedRoot));
}

function volumeMount({ source, target, isReadOnly }: Volume, work: string): string {
  return /^[./]/.test(source)
    ? mount('bind', resolve(work, source), target, isReadOnly)
    : mount('volume', source, target, isReadOnly);
}

/** Unlike `--volume`, `--mount` fails if the source is missing, instead of creating it. */
function mount(type: string, source: string, target: string, isReadOnly: boolean): string {
  const fields = [
    `type=${type}`,
    ...(source === '' ? [] : [`source=${source}`]),
    `target=${target}`,
    ...(isReadOnly ? ['readonly'] : []),
  ];
  const asCsv = (field: string): string =>
    /[,"]/.test(field) ? `"${field.replaceAll('"', '""')}"` : field;
  return `--mount=${fields.map(asCsv).join(',')}`;
}
