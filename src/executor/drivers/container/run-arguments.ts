/** Builds the command line that starts a container. */
import { resolve } from 'node:path';
import { isRootUser, optionValue, parseVolume } from '../../../core/lib/container-arguments.ts';
import type { GpuDevice } from '../../../records/gpus.ts';
import type { Engine } from '../../../io/containers/engine.ts';
import { gpuOptions } from '../../shared/gpus.ts';
import { MARKER_VARIABLE } from '../../shared/messages.ts';
import type { ExecutionDirectory } from '../../workdir/working-directory.ts';
import { containerName, EXECUTION_LABEL } from './leftovers.ts';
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
  /** The options that connect the container, including `--network` unless it gets the default. */
  readonly network: readonly string[];
  readonly gpus: readonly GpuDevice[] | undefined;
}

export interface RunArguments {
  readonly args: readonly string[];
  /** Whether the container gives its files back to the node's user before it ends. */
  readonly restoresOwner: boolean;
}

export function runArguments(
  engine: Engine,
  { request, mark, sharesFiles, network, gpus }: ContainerSettings,
  folder: Pick<ExecutionDirectory, 'path' | 'work'>,
  nodeUser = `${process.getuid?.()}:${process.getgid?.()}`,
  nodeGroups: readonly number[] = process.getgroups?.() ?? [],
): RunArguments {
  const isRoot = isRootUser(optionValue(request.options, '--user') ?? '');
  // Under a rootless engine, root is the node's user, but may create files for other users.
  const restoresOwner = sharesFiles && isRoot && !isRootUser(nodeUser);
  const owner = engine.isRootless ? '0:0' : nodeUser;
  const usesNode = sharesFiles || mountsFromNode(request) || (gpus?.length ?? 0) > 0;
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
    sharesFiles && !isRoot ? userOptions(engine, nodeUser) : [],
    usesNode ? groupOptions(engine, request, nodeGroups) : [],
    request.volumes.map((volume) => volumeMount(volume, folder.work)),
    network,
    gpuOptions(engine.name, gpus),
    engine.needsNvidiaRuntime === true && gpus?.[0]?.vendor === 'nvidia'
      ? ['--runtime=nvidia']
      : [],
    ['--entrypoint=sh'],
    request.options,
    [
      request.reference,
      '-c',
      keeperScript(restoresOwner ? { owner, path: folder.path } : undefined),
    ],
  ].flat();
  return { args, restoresOwner };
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

function volumeMount(text: string, work: string): string {
  const { source, target, isReadOnly } = parseVolume(text)!;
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
