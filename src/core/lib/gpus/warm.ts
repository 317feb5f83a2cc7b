/** Decides which modules may leave their process on a GPU when they end. */

interface Module {
  readonly action: { readonly type: string };
  readonly env: Readonly<Record<string, string>>;
}

/** Returns the ID of the `SkeinExecutor` whose call a module is. Only such a module stays warm. */
export function executorIdOf({ action, env }: Module): string | undefined {
  return action.type === 'python' ? env['SKEIN_EXECUTOR_ID'] : undefined;
}
