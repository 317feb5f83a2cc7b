/**
 * The kinds of action that a module can have. Code outside the executor's drivers reads this table
 * instead of testing `action.type`, so a new kind needs its record in `module.ts`, a row here and a
 * driver.
 */
import type { ModuleAction } from './module.ts';

type ActionOf<Type> = Extract<ModuleAction, { readonly type: Type }>;

export interface ActionKind<Action extends ModuleAction = ModuleAction> {
  /** Whether it runs in a process of its own, which can be killed, and not on the node's thread. */
  readonly killable: boolean;
  /** Whether it has a working directory, and so can have input files, artifacts and checkpoints. */
  readonly hasFiles: boolean;
  /** Whether its code is part of the run, so that a cached result can replace an execution. */
  readonly cacheable: boolean;
  /** Returns the text that stands for the action in a cache key. Stored keys depend on it. */
  identity(action: Action): string;
  /** Returns the action as it is shown to users. */
  describe(action: Action): string;
  /**
   * Returns the shell script, if the action is one. A script receives only what it names, as text,
   * whereas a function receives all parameters and its item as values.
   */
  script?(action: Action): string;
  /** Returns the hash of the bundle that holds the action's code. */
  bundle?(action: Action): string;
  /** Returns the name of the function that a node must have registered to run the action. */
  requiredFunction?(action: Action): string;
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
  };

export function kindOf(action: ModuleAction): ActionKind {
  return actionKinds[action.type];
}

/** Returns the shell script of a command, or undefined for any other action. */
export function scriptOf(action: ModuleAction): string | undefined {
  return kindOf(action).script?.(action);
}

/** Returns the hash of the action's bundle, or undefined if it has none. */
export function bundleHashOf(action: ModuleAction): string | undefined {
  return kindOf(action).bundle?.(action);
}
