/**
 * The kinds of action that a module can have: a shell command, steps, a bundled JavaScript or
 * Python function, or a registered function. Code outside the executor's drivers reads
 * `actionKinds` instead of testing `action.type`. To add a kind, declare its record in `module.ts`,
 * add it to `actionKinds` and write a driver.
 */
import type { ModuleAction, ModuleTemplate } from './module.ts';
import { describeSteps, stepsIdentity, templatesOfSteps } from './steps.ts';

/** An action that a node runs, and that therefore has a driver. */
export type NodeAction = Exclude<ModuleAction, { readonly type: 'worker' }>;

type ActionOf<Type> = Extract<ModuleAction, { readonly type: Type }>;

export interface ActionKind<Action extends ModuleAction = ModuleAction> {
  /**
   * Whether the action can be killed, because it runs in its own process rather than on the node's
   * thread.
   */
  readonly killable: boolean;
  /**
   * Whether the action has a working directory, and so can have input files, artifacts and
   * checkpoints.
   */
  readonly hasFiles: boolean;
  /**
   * Whether the action's result can be cached. This requires its code to be submitted with the run.
   */
  readonly cacheable: boolean;
  /**
   * Returns the text that represents the action in a cache key. Changing this text invalidates
   * stored keys.
   */
  identity(action: Action): string;
  /** Returns the action as it is shown to users. */
  describe(action: Action): string;
  /**
   * Returns the action's shell script. Only shell commands and steps have this method; the text
   * of steps includes their expressions, and is for searching only. A script receives only
   * the values that it references, as text, whereas a function receives all parameters and its
   * `foreach` item as values.
   */
  script?(action: Action): string;
  /** Returns the hash of the bundle that holds the action's code. */
  bundle?(action: Action): string;
  /** Returns the name of the function that a node must have registered to run the action. */
  requiredFunction?(action: Action): string;
  /** Returns the type of work that an HTTP worker must take. No node runs such an action. */
  workerType?(action: Action): string;
}

export const actionKinds: { readonly [Type in ModuleAction['type']]: ActionKind<ActionOf<Type>> } =
  {
    run: {
      killable: true,
      hasFiles: true,
      cacheable: true,
      identity: ({ command }) => command,
      describe: ({ command }) => command,
      script: ({ command }) => command,
    },
    bundle: {
      killable: true,
      hasFiles: true,
      cacheable: true,
      identity: (action) => `${action.bundle} ${action.export}`,
      describe: (action) => `${action.sourceName}#${action.export}`,
      bundle: ({ bundle }) => bundle,
    },
    registered: {
      killable: false,
      hasFiles: false,
      cacheable: false,
      identity: (action) => action.function,
      describe: (action) => action.function,
      requiredFunction: (action) => action.function,
    },
    steps: {
      killable: true,
      hasFiles: true,
      cacheable: true,
      identity: stepsIdentity,
      describe: describeSteps,
      script: (action) =>
        [
          action.services,
          ...action.steps.map(({ command }) => command),
          ...templatesOfSteps(action),
        ].join('\n'),
    },
    python: {
      killable: true,
      hasFiles: true,
      cacheable: true,
      identity: (action) => `python ${action.bundle} ${action.export}`,
      describe: (action) => `${action.sourceName}#${action.export}`,
      bundle: ({ bundle }) => bundle,
    },
    worker: {
      killable: false,
      hasFiles: true,
      cacheable: false,
      identity: (action) => `worker ${action.workerType} ${action.with}`,
      describe: (action) => `worker: ${action.workerType}`,
      workerType: ({ workerType }) => workerType,
    },
  };

export function kindOf(action: ModuleAction): ActionKind {
  return actionKinds[action.type];
}

/** Returns the shell script of a command, or undefined for any other action. */
export function scriptOf(action: ModuleAction): string | undefined {
  return kindOf(action).script?.(action);
}

/** Returns the driver of an action. It throws for one that no node may be assigned. */
export function driverTypeOf({ type }: ModuleAction): NodeAction['type'] {
  if (type === 'worker') throw new Error('only an HTTP worker can run this module');
  return type;
}

/** Returns the type of work of an action for HTTP workers, or undefined for any other action. */
export function workerTypeOf(action: ModuleAction): string | undefined {
  return kindOf(action).workerType?.(action);
}

/** Returns the hash of the action's bundle, or undefined if it has none. */
export function bundleHashOf(action: ModuleAction): string | undefined {
  return kindOf(action).bundle?.(action);
}

/** Returns the names of the bundles with which a node runs a module. */
export function codeNamesOf({ action, npmPackages }: ModuleTemplate): string[] {
  const hash = bundleHashOf(action);
  if (hash === undefined) return [];
  return npmPackages === undefined ? [hash] : [npmPackages.bundle, ...npmPackages.parts];
}

/** The variable whose value describes the failure of a module that stands in for a `todo`. */
export const FAILURE_CAUSE = 'SKEIN_FAILURE_CAUSE';
