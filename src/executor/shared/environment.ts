/**
 * Builds the environment of modules from three layers: the node's variables except SKEIN_*, the
 * pipeline's `env`, and the variables that Skein sets. Later layers take precedence.
 */
import type { Json } from '../../core/cell/spec/types.ts';
import { repositoryVariables } from '../../core/lib/git-variables.ts';
import type { TriggerFacts } from '../../ports/conditions.ts';
import { MARKER_VARIABLE } from './messages.ts';
import { isCredential } from './node-credentials.ts';
import type { ModuleUser } from './confinement.ts';
import type { ItemFile } from '../../core/lib/paths/item-file.ts';
import type { Execution } from '../../ports/executor.ts';
import type { OutputValues } from '../../core/lib/values/output-values.ts';

/**
 * Returns the part of the node's environment that modules inherit. It omits the node's SKEIN_*
 * options, which may include the cluster key, and Node.js's internal variables. Windows ignores the
 * case of names and usually writes `Path`, which becomes `PATH`.
 */
export function baseEnvironment(
  env: Readonly<Record<string, string | undefined>>,
  platform = process.platform,
): Record<string, string> {
  const kept: Record<string, string> = {};
  for (const [written, value] of Object.entries(env)) {
    const name = platform === 'win32' ? written.toUpperCase() : written;
    if (
      value === undefined ||
      name.startsWith('SKEIN_') ||
      name.startsWith('NODE_CHANNEL_') ||
      repositoryVariables.has(name) ||
      // With this socket, a module could change the state of the node's systemd service.
      name === 'NOTIFY_SOCKET' ||
      name === 'NODE_TEST_CONTEXT' ||
      name === 'NODE_UNIQUE_ID'
    )
      continue;
    kept[name === 'PATH' ? name : written] = value;
  }
  kept['CI'] = 'true';
  // Python buffers output to a pipe, so a module that is killed would lose what it had printed.
  kept['PYTHONUNBUFFERED'] ??= '1';
  return kept;
}

/** These variables lead to the directories, credentials and sessions of the node's user. */
const NODE_USER_VARIABLE =
  /^(?:XDG_[A-Z]+_HOME|XDG_RUNTIME_DIR|XDG_SESSION_\w+|(?:CREDENTIALS|STATE|RUNTIME|CACHE|LOGS|CONFIGURATION)_DIRECTORY|SSH_\w+|SUDO_\w+|LISTEN_(?:FDS|FDNAMES|PID)|DBUS_SESSION_BUS_ADDRESS|GNUPGHOME|KRB5CCNAME|XAUTHORITY|NODE_COMPILE_CACHE|MAIL|(?:OLD)?PWD)$/;

/**
 * Adapts the result of `baseEnvironment` to the module user, if there is one.
 * @param secretNames The node's credentials that the user may have.
 */
export function environmentOfUser(
  base: Readonly<Record<string, string>>,
  user: ModuleUser | undefined,
  secretNames: readonly string[] = [],
): Readonly<Record<string, string>> {
  if (user === undefined) return base;
  const kept = Object.entries(base).filter(
    ([name, value]) =>
      !NODE_USER_VARIABLE.test(name) && (!isCredential(name, value) || secretNames.includes(name)),
  );
  return { ...Object.fromEntries(kept), HOME: user.home, USER: user.name, LOGNAME: user.name };
}

/** Returns the name and the item index that a module is given. An item's name ends in its index. */
export function givenIdentity({ spec: { name }, item, withheld }: Execution): {
  readonly name: string;
  readonly index: number | undefined;
} {
  return item !== undefined && withheld?.index === true
    ? { name: name.slice(0, name.lastIndexOf('[')), index: undefined }
    : { name, index: item?.index };
}

/** Merges layers of variables. On Windows, a later name replaces one that differs only in case. */
export function mergeEnvironments(
  layers: readonly Readonly<Record<string, string>>[],
  platform = process.platform,
): Record<string, string> {
  if (platform !== 'win32') return Object.assign({}, ...layers) as Record<string, string>;
  const entries = layers.flatMap((layer) => Object.entries(layer));
  return Object.fromEntries(new Map(entries.map((each) => [each[0].toUpperCase(), each])).values());
}

/**
 * Returns the supervisor's environment. It omits the node's debugging, preload and coverage
 * options. If the node itself runs inside a module, SKEIN_EXECUTION is kept.
 */
export function supervisorEnvironment(
  env: Readonly<Record<string, string | undefined>>,
): Record<string, string> {
  const kept = baseEnvironment(env);
  for (const name of ['NODE_OPTIONS', 'NODE_V8_COVERAGE']) delete kept[name];
  const mark = env[MARKER_VARIABLE];
  if (mark !== undefined) kept[MARKER_VARIABLE] = mark;
  return kept;
}

/**
 * Evaluates `${{ … }}` in the values of `env`. If it throws a SkeinError, the module fails with
 * that code.
 */
export type EvaluateEnv = (
  env: Readonly<Record<string, string>>,
  context: {
    readonly params: Readonly<Record<string, Json>>;
    readonly needs: Readonly<Record<string, { readonly outputs: OutputValues }>>;
    /** The dependencies that have succeeded, so that inserting an output which they lack fails. */
    readonly completeNeeds?: readonly string[];
    readonly run: { readonly id: string; readonly name: string };
    readonly trigger?: TriggerFacts;
    readonly item?: EvaluatedItem;
    readonly secrets?: Readonly<Record<string, string>>;
    readonly deniedSecrets?: Readonly<Record<string, string>>;
    readonly paths?: { readonly work: string; readonly temp: string };
    readonly module?: { readonly name: string };
    readonly node?: { readonly name: string; readonly os: string; readonly arch: string };
    /** Implements `hashFiles`, which is available only in cache keys. */
    readonly hashFiles?: (patterns: readonly string[]) => string;
  },
  /** The variables to return. The default is all. */
  names?: readonly string[],
) => Record<string, string>;

/** The values that the expressions of one execution can read. */
export type ModuleExpressionContext = Parameters<EvaluateEnv>[1];

/** Returns a note for the user about the values that `env` reads, or ''. */
export type RemarkOnEnv = (
  env: Readonly<Record<string, string>>,
  needs: Readonly<Record<string, { readonly outputs: OutputValues }>>,
  execution: Execution,
) => string;

/** The value of `item` in expressions: a JSON value, or a file with its local path. */
export interface EvaluatedItem {
  readonly index: number;
  readonly value: Json;
  readonly written?: Json;
  readonly path?: string;
  readonly file?: ItemFile;
}
