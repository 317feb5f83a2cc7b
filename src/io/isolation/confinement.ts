/** Derives the restrictions of modules from a node's options, and refuses those that cannot hold. */
import { usageError } from '../../errors.ts';
import type { Confinement, ModuleUser } from '../../executor/shared/confinement.ts';
import {
  parseContainerOption,
  parseContainerVolume,
  parseUser,
  type IsolationOptions,
} from '../../options/isolation.ts';
import { findUser } from './users.ts';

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
    ...(moduleUser !== '' && { user: await moduleUserOf(parseUser(moduleUser, 'moduleUser')) }),
    allowedOptions: allowContainerOptions.map((one) =>
      parseContainerOption(one, 'allowContainerOptions'),
    ),
    allowedVolumes: allowContainerVolumes.map((one) =>
      parseContainerVolume(one, 'allowContainerVolumes'),
    ),
  };
}

async function moduleUserOf(name: string): Promise<ModuleUser> {
  const user = await findUser(name);
  if (user === undefined)
    throw usageError(
      `Cannot run modules as ${name}: there is no such user`,
      `Create it with \`useradd --system ${name}\`, or run \`skein service install --system --isolate\`.`,
    );
  if (user.uid === 0 || user.uid === process.geteuid!())
    throw usageError(
      `Cannot isolate modules as ${name}: it is ${user.uid === 0 ? 'root' : "the node's own user"}, who can read the cluster key`,
      'Set --module-user to a user that exists only for modules.',
    );
  return user;
}
