/** `skein config`: shows and changes the configuration file. */
import { resolve } from 'node:path';
import { isSkeinError, usageError } from '../../../errors.ts';
import { resolveOptions } from '../../../options.ts';
import { editedConfig, writeConfig } from '../../../options/config-edit.ts';
import {
  configDocument,
  configKey,
  configKeys,
  configPath,
  isPathOption,
  loadConfig,
  parseConfig,
  readConfigText,
} from '../../../options/config-file.ts';
import { configSchema } from '../../../options/config-schema.ts';
import type { ConfigFile } from '../../../options/config-values.ts';
import { definitions, type OptionDefinition } from '../../../options/definitions.ts';
import { expandPath } from '../../../options/normalise.ts';
import { hasServices } from '../../join/start-advice.ts';
import { line, type CliIo } from '../../io.ts';
import { outputOption } from '../../options.ts';
import { printData } from '../../output/output.ts';
import type { Column } from '../../output/table.ts';
import { defineCommand } from '../../command.ts';

interface Setting {
  readonly key: string;
  /** The value as it was given, or null if the default applies. */
  readonly value: string | readonly string[] | null;
  /** A description of the default. */
  readonly default: string;
  readonly source: 'environment' | 'file' | 'default';
  /** The environment variable, or the file and line. */
  readonly origin: string;
}

const KEY_ARGUMENT = 'A flag of `skein up` without the leading dashes, such as `slots`';
const RESTART = 'A running node uses the change after a restart.';

const view = defineCommand({
  usage: 'view',
  summary: 'Show the options that a node started in this shell would use',
  examples: [['Show where each value comes from', 'skein config view --origin']],
  options: {
    '--origin': 'Show the environment variable or the file and line that set each value',
    ...outputOption,
  },
  run({ io, flags, printList }) {
    const file = loadConfig(io.env);
    resolveOptions({}, io.env, file);
    const secrets = definitions.filter(({ flag, env }) => flag === '' && isSet(io, env));
    const settings = [...configKeys, ...secrets].map((option) => settingOf(option, io, file));
    const columns: Column<Setting>[] = [
      { head: 'KEY', cell: ({ key }) => key },
      { head: 'ORIGIN', cell: ({ origin }) => origin, wide: flags.origin !== true },
      {
        head: 'VALUE',
        cell: ({ value, default: fallback }) =>
          value === null ? `(${fallback})` : [value].flat().join(', '),
      },
    ];
    printList({
      whole: { file: file.path, settings },
      rows: settings,
      columns,
      name: ({ key }) => key,
      empty: '',
    });
  },
});

const set = defineCommand({
  usage: 'set <key> <value...>',
  summary: 'Set an option in the configuration file',
  details: ['The file is changed only if the result is valid. Its comments are preserved.'],
  arguments: {
    key: KEY_ARGUMENT,
    value: 'The value. Several values replace the list of a repeatable option',
  },
  examples: [
    ['Offer four slots', 'skein config set slots 4'],
    ['Set two labels', 'skein config set label gpu disk=ssd'],
  ],
  run({ io }, key, given) {
    const option = configKey(key);
    if (given.includes('') || (given.length > 1 && option.repeatable !== true))
      throw usageError(
        given.includes('')
          ? `The value of ${key} is empty`
          : `${key} takes one value, but ${given.length} were given`,
        `Quote a value that contains spaces. \`skein config unset ${key}\` removes the key.`,
      );
    const values = isPathOption(option)
      ? given.map((text) => resolve(io.cwd, expandPath(text, key, io.env)))
      : given;
    const path = configPath(io.env);
    const text = editedConfig(path, { [key]: option.repeatable === true ? values : values[0] });
    // Pass the value as a flag, so that the error does not name a line that was never written.
    resolveOptions({ [key]: values }, {}, parseConfig(text, path, io.env));
    writeConfig(path, text);
    line(io.stdout, `Set ${key} in ${path}. ${RESTART}`);
    if (key === 'data-dir' && hasServices())
      line(
        io.stdout,
        'A service keeps its directory until you run `skein service install --data-dir DIR`.',
      );
    if (isSet(io, option.env))
      line(io.stderr, `warning: ${option.env} is set in this shell and overrides the file`);
  },
});

/** Removes a key even if it is unknown, so that a file with a misspelt key can be repaired. */
const unset = defineCommand({
  usage: 'unset <key>',
  summary: 'Remove an option from the configuration file',
  arguments: { key: KEY_ARGUMENT },
  examples: [['Use the default number of slots again', 'skein config unset slots']],
  run({ io }, key) {
    const path = configPath(io.env);
    if (configDocument(readConfigText(path) ?? '', path).has(key)) {
      const text = editedConfig(path, { [key]: undefined });
      writeConfig(path, text);
      line(io.stdout, `Removed ${key} from ${path}. ${RESTART}`);
      warnIfInvalid(io, path, text);
    } else line(io.stdout, `${configKey(key).flag} is not set in ${path}.`);
  },
});

const schema = defineCommand({
  usage: 'schema',
  summary: 'Print the JSON Schema of the configuration file',
  reference: [
    "For completion and validation in an editor, run `skein config schema > config.schema.json` in the file's directory, and start the file with `# yaml-language-server: $schema=./config.schema.json`. The schema checks keys and the form of values. `skein config view` also checks addresses, ranges and combinations.",
  ],
  examples: [
    ['Save the schema for completion in an editor', 'skein config schema > config.schema.json'],
  ],
  run({ io }) {
    printData(io, 'json', configSchema());
  },
});

export const configCommand = defineCommand({
  usage: 'config',
  summary: 'Show and change the configuration file',
  details: [
    'The file is `$XDG_CONFIG_HOME/skein/config.yaml`, or the one that `SKEIN_CONFIG` names. A flag overrides an environment variable, which overrides the file.',
  ],
  reference: 'src/cli/commands/setup/config.md',
  subcommands: [view, set, unset, schema],
});

/** Other keys may depend on a removed one, and the node would fail only at its next start. */
function warnIfInvalid(io: CliIo, path: string, text: string): void {
  try {
    resolveOptions({}, {}, parseConfig(text, path, io.env));
  } catch (error) {
    if (!isSkeinError(error)) throw error;
    line(io.stderr, `warning: a node cannot start with this file: ${error.message}`);
  }
}

function settingOf(option: OptionDefinition, io: CliIo, file: ConfigFile): Setting {
  const { flag, env, repeatable = false, fallback } = option;
  const setting = (
    value: Setting['value'],
    source: Setting['source'],
    origin: string,
  ): Setting => ({
    key: flag || env,
    value,
    default: fallback,
    source,
    origin,
  });
  const text = flag === '' ? '<hidden>' : (io.env[env] ?? '');
  if (text !== '')
    return setting(
      repeatable ? text.split(',').map((one) => one.trim()) : text,
      'environment',
      env,
    );
  const entry = file.entries.get(flag);
  if (entry === undefined) return setting(null, 'default', 'default');
  const value = repeatable ? entry.values : entry.values.join('');
  return setting(value, 'file', `${file.path}:${entry.line}`);
}

function isSet(io: CliIo, variable: string): boolean {
  return (io.env[variable] ?? '') !== '';
}
