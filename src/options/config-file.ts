/**
 * Reads the configuration file, a YAML mapping whose keys are the flags of `skein up`. Only the
 * command line reads it, so it never affects a node that a program embeds. The working directory is
 * not searched, because a `skein.yaml` there may be a pipeline.
 */
import { readFileSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import type { Document, LineCounter } from 'yaml';
import { SkeinError, usageError } from '../errors.ts';
import { decodeText } from '../pipeline/text/decode-text.ts';
import { suggest } from '../pipeline/text/suggest.ts';
import { explainSyntax, oddSpaceAt, type YamlMistake } from '../pipeline/text/yaml-pitfalls.ts';
import type { ConfigEntry, ConfigFile } from './config-values.ts';
import { definitions, type OptionDefinition } from './definitions.ts';
import { CONFIG_BYTES_MAX } from './limits.ts';
import { expandPath } from './normalise.ts';
import { yaml } from './yaml-library.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** The options that the file can set. Secrets have no flag, and are kept in their own files. */
export const configKeys: readonly OptionDefinition[] = definitions.filter(
  ({ flag }) => flag !== '' && flag !== 'config',
);

/** The options that tell any command where to find the local node and its secrets. */
const locationKeys: readonly string[] = ['data-dir', 'key-file', 'http-token-file'];

/** Returns the file that `--config` or SKEIN_CONFIG names, or else this user's default file. */
export function configPath(env: Environment, flag?: string): string {
  const named = flag ?? env['SKEIN_CONFIG'] ?? '';
  if (named !== '') return resolve(named);
  const roaming = process.platform === 'win32' ? env['APPDATA'] : undefined;
  const root = env['XDG_CONFIG_HOME'] || (roaming ?? join(env['HOME'] ?? homedir(), '.config'));
  return resolve(root, 'skein', 'config.yaml');
}

/**
 * Reads the configuration. The default file may be missing, but a file that was named must exist.
 * @param flag The value of `--config`.
 * @throws SkeinError OPTION_INVALID
 */
export function loadConfig(env: Environment, flag?: string): ConfigFile {
  const path = configPath(env, flag);
  const text = readConfigText(path);
  if (text === undefined && (flag ?? env['SKEIN_CONFIG'] ?? '') !== '')
    throw usageError(
      `The configuration file ${path} does not exist`,
      'Correct --config or SKEIN_CONFIG, or create the file with `skein config set`.',
    );
  return parseConfig(text ?? '', path, env);
}

/**
 * Returns the file's data directory, key file and token file as environment variables, except those
 * that are already set. Other keys are not checked, so a typo cannot prevent stopping a node.
 * @throws SkeinError OPTION_INVALID
 */
export function configuredLocations(env: Environment): Record<string, string> {
  const path = configPath(env);
  const text = readConfigText(path);
  if (text === undefined) return {};
  const { entries } = parseConfig(text, path, env, locationKeys);
  return Object.fromEntries(
    configKeys.flatMap(({ flag, env: variable }) => {
      const value = entries.get(flag)?.values[0];
      return value === undefined || (env[variable] ?? '') !== '' ? [] : [[variable, value]];
    }),
  );
}

/**
 * Returns the text of the file, or undefined if it does not exist.
 * @throws SkeinError OPTION_INVALID
 */
export function readConfigText(path: string): string | undefined {
  try {
    const found = statSync(path);
    if (found.size > CONFIG_BYTES_MAX)
      throw new Error(`it is larger than ${CONFIG_BYTES_MAX} bytes`);
    // A device such as /dev/null counts as an empty file.
    if (found.isCharacterDevice()) return '';
    const decoded = decodeText(readFileSync(path));
    if ('text' in decoded) return decoded.text;
    throw new Error(`it ${decoded.fault}`);
  } catch (error) {
    const { code, message, syscall } = error as NodeJS.ErrnoException;
    // A node may run with a home directory that it cannot enter, for example after `su`.
    if (code === 'ENOENT' || code === 'ENOTDIR' || (code === 'EACCES' && syscall === 'stat'))
      return undefined;
    throw configError(path, `the configuration file cannot be read: ${message}`);
  }
}

/**
 * Parses the text. Every scalar stays a string, so `name: 007` means the same as `--name 007`.
 * @throws SkeinError OPTION_INVALID
 */
export function configDocument(
  text: string,
  path: string,
  lineCounter: LineCounter = new (yaml().LineCounter)(),
): Document {
  const { isMap, isScalar, parseDocument } = yaml();
  const document = parseDocument(text, { schema: 'failsafe', prettyErrors: false, lineCounter });
  const [error] = document.errors;
  if (error !== undefined) {
    refuseMistake(firstOddSpace(text) ?? explainSyntax(error, text), path, lineCounter);
    throw configError(
      `${path}:${lineCounter.linePos(error.pos[0]).line}`,
      `invalid YAML: ${error.message}`,
    );
  }
  const { contents } = document;
  if (contents !== null && !isMap(contents) && !(isScalar(contents) && contents.value === '')) {
    refuseMistake(firstOddSpace(text), path, lineCounter);
    throw configError(path, 'the file must consist of lines such as `slots: 4`');
  }
  return document;
}

function firstOddSpace(text: string): YamlMistake | undefined {
  const keys = Array.from(text.matchAll(/^[ \t]*/gm), (indent) => indent.index + indent[0].length);
  return keys.map((at) => oddSpaceAt(text, at)).find((mistake) => mistake !== undefined);
}

function refuseMistake(mistake: YamlMistake | undefined, path: string, lines: LineCounter): void {
  if (mistake === undefined) return;
  const { span, message, detail } = mistake;
  throw configError(
    `${path}:${lines.linePos(span.start).line}`,
    `invalid YAML: ${message}${detail.hint === undefined ? '' : `; ${detail.hint}`}`,
  );
}

/**
 * Checks the keys and the shape of their values. `resolveOptions` checks the values themselves.
 * @param only The keys to read. By default, all keys are read.
 * @throws SkeinError OPTION_INVALID
 */
export function parseConfig(
  text: string,
  path: string,
  env: Environment,
  only?: readonly string[],
): ConfigFile {
  const { isMap, isNode, isScalar, isSeq } = yaml();
  const lines = new (yaml().LineCounter)();
  const { contents } = configDocument(text, path, lines);
  const entries = new Map<string, ConfigEntry>();
  for (const { key, value } of isMap(contents) ? contents.items : []) {
    const name = String(key);
    if (only !== undefined && !only.includes(name)) continue;
    const start = isNode(key) ? (key.range?.[0] ?? 0) : 0;
    refuseMistake(oddSpaceAt(text, start), path, lines);
    const { line } = lines.linePos(start);
    const place = `${path}:${line}`;
    const definition = configKey(name, place);
    const items = isSeq(value) && definition.repeatable === true ? value.items : [value];
    const values = items.flatMap((item) => {
      if (isScalar(item)) return item.value === '' ? [] : [String(item.value)];
      const form = definition.repeatable === true ? 'a value or a list of values' : 'one value';
      throw configError(place, `${name} must be ${form}`);
    });
    const absolute = (one: string): string =>
      resolve(dirname(path), expandPath(one, `${place}: ${name}`, env));
    if (values.length > 0)
      entries.set(name, { line, values: isPathOption(definition) ? values.map(absolute) : values });
  }
  return { path, entries };
}

export function isPathOption({ value }: OptionDefinition): boolean {
  return value === 'FILE' || value === 'DIR';
}

/**
 * Returns the option that a key sets.
 * @param place The file and line for the error, or '' if the key is from the command line.
 * @throws SkeinError OPTION_INVALID, with a suggestion.
 */
export function configKey(name: string, place = ''): OptionDefinition {
  const found = configKeys.find(({ flag }) => flag === name);
  if (found !== undefined) return found;
  const flags = configKeys.map(({ flag }) => flag);
  const plain = name
    .replaceAll(/(?<=[a-z])(?=[A-Z])|_/g, '-')
    .toLowerCase()
    .replace(/^skein-/, '');
  const meant = [plain, `no-${plain}`].find((one) => flags.includes(one)) ?? suggest(plain, flags);
  const problem = flags.includes(`${plain}-file`)
    ? `${name} is a secret and does not belong in the configuration file; use ${plain}-file`
    : `unknown configuration key ${JSON.stringify(name.slice(0, 40))}${meant === undefined ? '' : ` (did you mean ${meant}?)`}`;
  throw configError(place, problem);
}

function configError(place: string, problem: string): SkeinError {
  return usageError(
    place === '' ? problem : `${place}: ${problem}`,
    'The keys are the flags of `skein up --help`, without the leading dashes. `skein help KEY` describes one.',
  );
}
