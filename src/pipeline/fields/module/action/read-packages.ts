/** Reads the forms of `packages`: a list, a map, or the path of an environment file with that map. */
import {
  channelFault,
  CHANNELS_MAX,
  PACKAGE_TEXT_LENGTH_MAX,
  PACKAGES_MAX,
  specFault,
  type PackagesSpec,
} from '../../../../records/packages.ts';
import { hasExpression } from '../../../expressions/syntax.ts';
import { entryOf, readText, type InputMap, type InputNode } from '../../../text/input.ts';
import { Fields, valueFault, type Vocabulary } from '../../../text/map-reader.ts';
import { NOWHERE, Problems, quote, type Span } from '../../../text/problems.ts';
import type { EnvFiles } from '../field.ts';
import { singleQuote } from '../../../../core/text/shell-quote.ts';

const mapKeys: Vocabulary = {
  known: ['channels', 'dependencies'],
  foreign: { variables: "set environment variables with the module's `env`" },
};
/** `name` and `prefix` only say where conda would put the environment. */
const fileKeys: Vocabulary = { ...mapKeys, known: [...mapKeys.known, 'name', 'prefix'] };
const SELECTOR_HINT = 'use a module for each platform, with `requires.os`';

export function isEnvironmentPath(text: string): boolean {
  return /\.ya?ml$/.test(text) && !hasExpression(text) && specFault(text) !== '';
}

/** Returns the key of an environment file in `EnvFiles`. */
export function environmentKey(path: string): string {
  return `packages:${path}`;
}

export function readPackages(
  fields: Fields,
  files: EnvFiles,
  problems: Problems,
): PackagesSpec | undefined {
  const node = fields.get('packages');
  if (node === undefined) return undefined;
  const label = fields.label('packages');
  if (node.kind === 'map') return readMap(node, label, mapKeys, problems);
  if (node.kind === 'list') return { specs: readSpecs(fields, 'packages', problems), channels: [] };
  const path = node.kind === 'scalar' ? node.source : '';
  const file = files.get(environmentKey(path));
  if (file !== undefined) return packagesOfFile(file);
  // A file that could not be read has already been reported.
  if (!isEnvironmentPath(path) || problems.count === 0)
    problems.add(node.span, `${label} must be a list, or the literal path of an environment.yml`, {
      hint: 'write a list such as [ffmpeg, "python=${{ matrix.python }}"]',
    });
  return undefined;
}

/**
 * Converts an environment file to its entry in `EnvFiles`.
 * @throws SkeinError PIPELINE_INVALID, with positions in that file.
 */
export function parseEnvironment(file: string, text: string): Record<string, string> {
  const problems = new Problems(file, text);
  const root = readText(text, problems);
  problems.throwIfAny();
  const refuse = (pattern: RegExp, what: string, hint: string): void => {
    const [start, end] = pattern.exec(text)?.indices?.[1] ?? [];
    if (start !== undefined)
      problems.add({ start, end: end! }, `${what} are not supported in this file`, { hint });
  };
  refuse(/^ *-[^#\n]*(# *\[[^\]\n]+\])/dm, 'selectors', SELECTOR_HINT);
  refuse(/^[^#\n]*(\$\{\{)/dm, 'expressions', 'list the packages in the pipeline file');
  const map: InputMap = root?.kind === 'map' ? root : { kind: 'map', span: NOWHERE, entries: [] };
  const { specs, channels } = readMap(map, '', fileKeys, problems);
  problems.throwIfAny();
  return { specs: specs.join('\n'), channels: channels.join('\n') };
}

/** Decodes the result of `parseEnvironment`. */
export function packagesOfFile(file: Readonly<Record<string, string>>): PackagesSpec {
  const lines = (text = ''): string[] => (text === '' ? [] : text.split('\n'));
  return { specs: lines(file['specs']), channels: lines(file['channels']) };
}

function readMap(map: InputMap, where: string, keys: Vocabulary, problems: Problems): PackagesSpec {
  const fields = new Fields(map, where, keys, problems);
  const before = problems.count;
  const specs = readSpecs(fields, 'dependencies', problems);
  if (specs.length === 0 && problems.count === before)
    problems.add(map.span, `${fields.label('dependencies')} must list at least one package`);
  const channels = (fields.texts('channels', CHANNELS_MAX) ?? []).map(({ text, span }) => {
    const fault = channelFault(text);
    if (fault !== '') problems.add(span, `${fields.label('channels')}: this channel ${fault}`);
    return text;
  });
  return { specs, channels };
}

function readSpecs(fields: Fields, key: string, problems: Problems): string[] {
  const list = fields.list(key, 'packages');
  if (list !== undefined && list.items.length > PACKAGES_MAX)
    return fields.wrong(list, key, 'is too long', { allowed: `at most ${PACKAGES_MAX}` }) ?? [];
  const specs: { text: string; readonly span: Span }[] = [];
  for (const item of list?.items ?? []) {
    const last = specs.at(-1);
    if (item.kind !== 'scalar' || typeof item.value !== 'string') {
      const [fault, hint] = entryFault(item);
      problems.add(item.span, `${fields.label(key)}: ${fault}`, { hint });
    }
    // YAML splits `[python>=3.10,<3.13]` at the comma.
    else if (last !== undefined && /^[<>=!~]/.test(item.value) && /[<>=]/.test(last.text))
      last.text += `,${item.value}`;
    else specs.push({ text: item.value.trim(), span: item.span });
  }
  return specs.map(({ text, span }) => {
    const isOpen = hasExpression(text) && text.length <= PACKAGE_TEXT_LENGTH_MAX;
    const fault = isOpen ? (valueFault(text) ?? '') : specFault(text);
    if (fault !== '') problems.add(span, `${fields.label(key)}: ${quote(text)} ${fault}`);
    return text;
  });
}

/** The arguments of a longer `pip` section are not repeated in a hint. */
const PIP_ARGUMENTS_LENGTH_MAX = 200;

/** Returns the arguments with which pip installs what a `pip` section lists. */
function pipArguments(section: InputNode): string {
  const items = section.kind === 'list' ? section.items : [];
  const lines = items.flatMap((item) => (item.kind === 'scalar' ? [String(item.value)] : []));
  // An option, such as `-r requirements.txt`, is several words.
  const text = lines.map((line) => (line.startsWith('-') ? line : singleQuote(line))).join(' ');
  return text === '' || text.length > PIP_ARGUMENTS_LENGTH_MAX ? '-r requirements.txt' : text;
}

function entryFault(item: InputNode): [fault: string, hint: string] {
  const pip = item.kind === 'map' ? entryOf(item, 'pip') : undefined;
  if (pip !== undefined)
    return [
      'a `pip` section is not supported, because its versions would not be pinned',
      `move its packages up into the list if conda-forge has them. Otherwise list \`pip\` itself, and begin the command with \`pip install ${pipArguments(pip)}\`, which affects no other module`,
    ];
  if (item.kind === 'map' && item.entries.some(({ key }) => key.startsWith('sel(')))
    return ['selectors are not supported', SELECTOR_HINT];
  return ['each package must be a string', 'write NAME or NAME=VERSION'];
}
