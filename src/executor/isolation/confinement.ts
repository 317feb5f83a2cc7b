/** Derives the restrictions of modules from a node's options, and refuses those that cannot hold. */
import { usageError } from '../../errors.ts';
import { claimCgroups, type CgroupSupport } from '../process/cgroups/delegation.ts';
import { moduleUserProblem } from '../process/module-spawner.ts';
import type { Observer } from '../../ports/observer.ts';
import type { Confinement, ModuleUser } from '../shared/confinement.ts';
import {
  parseContainerOption,
  parseContainerVolume,
  parseUser,
  type IsolationOptions,
} from '../../options/isolation.ts';
import { ownCgroupName } from '../../options/own-cgroups.ts';
import { findUser, groupNames } from './users.ts';

/** The groups whose members can become root, or read any file, without a password. */
const ROOT_GROUPS: ReadonlySet<string> = new Set([
  'root',
  'disk',
  'docker',
  'podman',
  'lxd',
  'incus-admin',
  'libvirt',
]);

/** @throws SkeinError OPTION_INVALID */
export async function confinementOf(options: IsolationOptions): Promise<Confinement> {
  const { enforceLimits = false, moduleUser = '' } = options;
  const { allowContainerOptions = [], allowContainerVolumes = [] } = options;
  if (process.platform !== 'linux' && (enforceLimits || moduleUser !== ''))
    throw usageError(
      `${enforceLimits ? '--enforce-limits' : '--module-user'} is supported only on Linux`,
      'Remove the option, or run this node in a Linux virtual machine.',
    );
  // The values of an embedding program have not been parsed yet.
  return {
    enforcesLimits: enforceLimits,
    ...(moduleUser !== '' && {
      user: await checkModuleUser(parseUser(moduleUser, 'moduleUser'), process.geteuid!()),
    }),
    allowedOptions: allowContainerOptions.map((one) =>
      parseContainerOption(one, 'allowContainerOptions'),
    ),
    allowedVolumes: allowContainerVolumes.map((one) =>
      parseContainerVolume(one, 'allowContainerVolumes'),
    ),
  };
}

/**
 * Returns the cgroups for modules, or why there are none. A program that embeds a node keeps its
 * cgroup as it is, unless it asks for limits.
 * @throws SkeinError OPTION_INVALID if limits are required and cannot be enforced
 */
export function cgroupsOf(
  { enforcesLimits }: Confinement,
  ownsProcess: boolean,
  observer: Observer,
): Pick<CgroupSupport, 'tree' | 'problem'> {
  if (process.platform !== 'linux') return { problem: 'this system is not Linux' };
  if (!ownsProcess && !enforcesLimits)
    return { problem: 'the node is embedded in a program that has not set `enforceLimits`' };
  const support = claimCgroups({ enforcesLimits });
  const { problem, limitsProblem } = support;
  if (enforcesLimits && limitsProblem !== '')
    throw usageError(
      `Cannot enforce limits: ${limitsProblem}`,
      `${limitsAdvice()}, or remove --enforce-limits.`,
    );
  if (problem !== '')
    observer.notify({
      level: 'debug',
      event: 'no-cgroups',
      message: `modules get no cgroups: ${problem}`,
    });
  return support;
}

function limitsAdvice(): string {
  return ownCgroupName('memory') !== undefined
    ? 'This host controls memory with cgroup v1. Boot it with systemd.unified_cgroup_hierarchy=1 and run `skein service install --system`'
    : 'Run the node in a delegated cgroup v2, as `skein service install --system` does';
}

/**
 * Looks up the module user, and refuses one who could act as the node.
 * @throws SkeinError OPTION_INVALID
 */
export async function checkModuleUser(
  name: string,
  nodeUid: number | undefined,
): Promise<ModuleUser> {
  const user = await findUser(name);
  if (user === undefined)
    throw usageError(
      `Cannot run modules as ${name}: there is no such user`,
      `Create it with \`useradd --system --create-home --user-group ${name}\`, or run \`skein service install --system --isolate\`.`,
    );
  if (user.uid === 0 || user.uid === nodeUid)
    throw usageError(
      `Cannot isolate modules as ${name}: it is ${user.uid === 0 ? 'root' : "the node's own user"}, who can read the cluster key`,
      'Set --module-user to a user that exists only for modules.',
    );
  const privileged = (await groupNames(user.groups)).find((group) => ROOT_GROUPS.has(group));
  if (privileged !== undefined)
    throw usageError(
      `Cannot isolate modules as ${name}: its group ${privileged} would give modules the rights of root`,
      'Remove the user from that group. Containers still work, because the node starts them.',
    );
  const problem = moduleUserProblem(user);
  if (problem !== '')
    throw usageError(
      `Cannot run modules as ${name}: ${problem}`,
      'The host needs Perl, and the node the capabilities that `skein service install --system --isolate` grants.',
    );
  return user;
}
