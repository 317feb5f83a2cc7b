/**
 * Normalises option values that no shell has processed. For example, a value from an env file may
 * still contain quotes, a carriage return or `~`, and shells do not expand the `~` in `--flag=~/x`.
 */
import { homedir } from 'node:os';
import { expandHome } from '../pipeline/files/params/find-files.ts';
import { definitions } from './definitions.ts';
import { invalid } from './values.ts';

type Environment = Readonly<Record<string, string | undefined>>;

const pathVariables = new Set(
  definitions.filter(({ value }) => value === 'FILE' || value === 'DIR').map(({ env }) => env),
);
const variables = new Set([
  ...definitions.map(({ env }) => env),
  'SKEIN_API',
  'SKEIN_TLS_FINGERPRINT',
]);

/**
 * Returns the environment with quotes and carriage returns removed from Skein's variables, and `~/`
 * expanded in paths.
 * @throws SkeinError OPTION_INVALID
 */
export function normaliseEnvironment(env: Environment): Environment {
  const typed = { ...env };
  for (const name of variables) {
    const value = env[name];
    if (value === undefined) continue;
    const text = value.replace(/\r+$/, '').replace(/^(["'])(.*)\1$/s, '$2');
    typed[name] = pathVariables.has(name) && text !== '' ? expandPath(text, name, env) : text;
  }
  return typed;
}

/**
 * Expands a leading `~/` to the home directory.
 * @param origin The flag or variable to name in an error.
 * @throws SkeinError OPTION_INVALID for `~user/` and `$VAR`, which only a shell expands
 */
export function expandPath(text: string, origin: string, env: Environment): string {
  if (/^~[^/]+\/|^\$/.test(text))
    throw invalid(
      origin,
      text,
      'a literal path: ~/ is expanded here, but ~user and $VARIABLE are not',
    );
  return expandHome(text, env['HOME'] ?? homedir());
}
