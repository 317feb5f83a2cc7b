/** Values of options that no shell has read: env files keep quotes, carriage returns and `~` as they are, and so does what stands behind `=`. */
import { homedir } from 'node:os';
import { inHome } from '../pipeline/files/find-files.ts';
import { definitions } from './definitions.ts';
import { invalid } from './values.ts';

type Environment = Readonly<Record<string, string | undefined>>;

const pathVariables = new Set(
  definitions.filter(({ value }) => value === 'FILE' || value === 'DIR').map(({ env }) => env),
);
const variables = new Set([...definitions.map(({ env }) => env), 'SKEIN_API']);

/** The environment with the variables of Skein as they were meant. @throws SkeinError OPTION_INVALID */
export function typedEnvironment(env: Environment): Environment {
  const typed = { ...env };
  for (const name of variables) {
    const value = env[name];
    if (value === undefined) continue;
    const text = value.replace(/\r+$/, '').replace(/^(["'])(.*)\1$/s, '$2');
    typed[name] = pathVariables.has(name) && text !== '' ? typedPath(text, name, env) : text;
  }
  return typed;
}

/** `~/x` is in the home folder. @param origin starts the message. @throws SkeinError OPTION_INVALID for what else only a shell replaces */
export function typedPath(text: string, origin: string, env: Environment): string {
  if (/^~[^/]+\/|^\$/.test(text))
    throw invalid(
      origin,
      text,
      'a path as it is: no shell replaces names of users and variables here, only ~/ is understood',
    );
  return inHome(text, env['HOME'] ?? homedir());
}
