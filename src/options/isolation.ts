/** The options that restrict modules and local programs. */
import type { ReadOption } from './elastic.ts';
import type { OptionFlag } from './definitions.ts';
import { MODULE_NICE_DEFAULT, MODULE_NICE_MAX } from './module-nice.ts';
import { invalid, parseInteger, parseSwitch } from './values.ts';

export interface IsolationOptions {
  /**
   * Whether `requires.memory` is a hard limit and `requires.cpu` a share. The node then refuses to
   * start without a delegated cgroup.
   * @default false
   */
  readonly enforceLimits?: boolean;
  /**
   * The name or ID of the user who runs the modules. '' runs them as the node's user.
   * @default ''
   */
  readonly moduleUser?: string;
  /**
   * The amount by which the nice value of modules exceeds the node's, from 0 to 19. With 0, they
   * have the node's CPU priority.
   * @default 10
   */
  readonly moduleNice?: number;
  /**
   * When each module gets a private overlay of its `packages`. See `--package-overlays`.
   * @default 'auto'
   */
  readonly packageOverlays?: 'auto' | 'always' | 'never';
  /**
   * Whether programs of the node's user and of root need no token over TCP. With `moduleUser`, they
   * always need one.
   * @default false
   */
  readonly localTrust?: boolean;
  /**
   * The container options that modules may use although they weaken isolation or limits.
   * @default []
   */
  readonly allowContainerOptions?: readonly string[];
  /**
   * The host paths and named volumes that containers may mount although modules are isolated.
   * @default []
   */
  readonly allowContainerVolumes?: readonly string[];
}

type ReadList = (flag: OptionFlag, parse: (text: string, origin: string) => string) => string[];

/** Returns the isolation options that differ from their defaults. */
export function resolveIsolation(one: ReadOption, many: ReadList): IsolationOptions {
  const moduleUser = one('module-user', parseUser, '');
  const moduleNice = one('module-nice', parseNice, MODULE_NICE_DEFAULT);
  const allowContainerOptions = many('allow-container-option', parseContainerOption);
  const allowContainerVolumes = many('allow-container-volume', parseContainerVolume);
  const localTrust = one('local-trust', parseSwitch, false);
  const noLocalTrust = one('no-local-trust', parseSwitch, false);
  return {
    ...(one('enforce-limits', parseSwitch, false) && { enforceLimits: true }),
    ...(moduleUser !== '' && { moduleUser }),
    ...(moduleNice !== MODULE_NICE_DEFAULT && { moduleNice }),
    ...(localTrust && !noLocalTrust && { localTrust }),
    ...(allowContainerOptions.length > 0 && { allowContainerOptions }),
    ...(allowContainerVolumes.length > 0 && { allowContainerVolumes }),
  };
}

/**
 * Whether programs of the node's user and of root need no token over TCP. A pipeline can make the
 * node or the container engine open a connection, so a node with a module user never trusts them.
 */
export function trustsLocalUsers({
  localTrust = false,
  moduleUser = '',
}: IsolationOptions): boolean {
  return localTrust && moduleUser === '';
}

function parseNice(text: string, origin: string): number {
  return parseInteger(text, origin, 0, MODULE_NICE_MAX);
}

export function parseUser(text: string, origin: string): string {
  if (/^\w[\w.@-]{0,63}$/.test(text)) return text;
  throw invalid(origin, text, 'the name or ID of a user, such as skein-module');
}

/** Parses an option of the container engine. The result has leading dashes, which may be omitted. */
export function parseContainerOption(text: string, origin: string): string {
  if (!/^-{0,2}[A-Za-z][A-Za-z0-9-]*(=[^\0\n]*)?$/.test(text))
    throw invalid(origin, text, 'a container option, such as privileged or network=host');
  return text.startsWith('-') ? text : `--${text}`;
}

export function parseContainerVolume(text: string, origin: string): string {
  if (/^(\/[^\0\n:]*|[A-Za-z0-9][\w.-]*)(:r[ow])?$/.test(text)) return text;
  throw invalid(origin, text, 'an absolute path or the name of a volume, optionally with :ro');
}
