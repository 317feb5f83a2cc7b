/** Provides the environment variables that a module's `secrets` key names. */
import type { Execution } from '../../ports/executor.ts';
import { SkeinError } from '../../errors.ts';
import type { ModuleUser } from '../shared/confinement.ts';
import { baseEnvironment, environmentOfUser } from '../shared/environment.ts';

/** Adds the node's own variables in place of the secrets that do not exist, so that they are masked. */
export function withNodeSecrets(execution: Execution, user?: ModuleUser): Execution {
  const { spec, secrets = [] } = execution;
  if (spec.variableSecrets === undefined) return execution;
  const missing = spec.variableSecrets.filter((name) => !secrets.some((one) => one.name === name));
  // Reading the whole environment takes longer than a short call.
  const base = baseEnvironment(Object.fromEntries(missing.map((name) => [name, variable(name)])));
  const own = new Map(Object.entries(environmentOfUser(base, user, spec.variableSecrets)));
  const added = missing
    .map((name) => ({ name, value: own.get(name) ?? '' }))
    .filter(({ value }) => value !== '');
  return { ...execution, secrets: [...secrets, ...added] };
}

function variable(name: string): string | undefined {
  return Object.hasOwn(process.env, name) ? process.env[name] : undefined;
}

/**
 * @param execution The result of `withNodeSecrets`.
 * @throws SkeinError SECRET_UNAVAILABLE
 */
export function secretEnvironment(
  { spec, secrets = [], deniedSecrets = {} }: Execution,
  nodeName: string,
): Record<string, string> {
  const entries = (spec.variableSecrets ?? []).map((name) => {
    if (Object.hasOwn(deniedSecrets, name))
      throw new SkeinError('SECRET_UNAVAILABLE', deniedSecrets[name]!);
    const secret = secrets.find((each) => each.name === name);
    if (secret !== undefined) return [name, secret.value] as const;
    throw new SkeinError(
      'SECRET_UNAVAILABLE',
      `the secret ${name} does not exist, and node ${nodeName} has no environment variable of that name; create it with \`skein secret set ${name}\``,
    );
  });
  return Object.fromEntries(entries);
}
