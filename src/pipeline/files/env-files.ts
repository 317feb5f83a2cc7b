/**
 * Loads the files that `env-file` and `packages` name, relative to the pipeline file, before
 * validation starts.
 */
import path from 'node:path';
import { parseEnv } from 'node:util';
import type { EnvFiles } from '../fields/module/field.ts';
import { modulesIn } from '../fields/pipeline/modules.ts';
import { ENV_WRITTEN_MAX, PIPELINE_FILE_BYTES_MAX } from '../limits.ts';
import { decodeText } from '../text/decode-text.ts';
import { entryOf, type InputNode } from '../text/input.ts';
import { valueFault } from '../text/map-reader.ts';
import { quote, type Problems, type Span } from '../text/problems.ts';
import {
  environmentKey,
  isEnvironmentPath,
  parseEnvironment,
} from '../fields/module/action/read-packages.ts';
import { readFile } from '../disk.ts';

export const NO_ENV_FILES: EnvFiles = new Map();

/**
 * @param directory Null if only the pipeline's text is available.
 * @param stored The only files that such a text may name.
 */
export async function loadEnvFiles(
  root: InputNode | undefined,
  directory: string | null,
  problems: Problems,
  stored: EnvFiles = NO_ENV_FILES,
): Promise<EnvFiles> {
  if (root?.kind !== 'map') return NO_ENV_FILES;
  const modules = modulesIn(root);
  const named = [
    ...[root, ...modules].flatMap(namedIn),
    ...[entryOf(root, 'defaults'), ...modules].flatMap(environmentIn),
  ];
  if (named.length === 0) return NO_ENV_FILES;
  const files = new Map<string, Readonly<Record<string, string>>>();
  for (const { field, text, span } of named) {
    const key = field === 'packages' ? environmentKey(text) : text;
    if (files.has(key)) continue;
    const read =
      directory === null
        ? (stored.get(key) ??
          `${quote(field)} refers to a file, but the pipeline was submitted as text without its files`)
        : await readEnvFile(path.resolve(directory, text), text, field);
    if (typeof read === 'string') problems.add(span, read);
    else files.set(key, read);
  }
  return files;
}

interface NamedFile {
  readonly field: 'env-file' | 'packages';
  readonly text: string;
  readonly span: Span;
}

function environmentIn(node: InputNode | undefined): NamedFile[] {
  const found = node?.kind === 'map' ? entryOf(node, 'packages') : undefined;
  return found?.kind === 'scalar' && isEnvironmentPath(found.source)
    ? [{ field: 'packages', text: found.source, span: found.span }]
    : [];
}

function namedIn(node: InputNode): NamedFile[] {
  const found = node.kind === 'map' ? entryOf(node, 'env-file') : undefined;
  const items = found === undefined ? [] : found.kind === 'list' ? found.items : [found];
  return items.flatMap((item) =>
    item.kind === 'scalar' && typeof item.value === 'string'
      ? [{ field: 'env-file', text: item.value, span: item.span }]
      : [],
  );
}

/** Returns the file's entry in `EnvFiles`, or an error message. */
export async function readEnvFile(
  file: string,
  name: string,
  field: NamedFile['field'],
): Promise<Record<string, string> | string> {
  const label = `${quote(field)}: ${quote(name)}`;
  const bytes = await readFile(file).catch((error: NodeJS.ErrnoException) => error);
  if (bytes instanceof Error)
    return bytes.code === 'ENOENT'
      ? `${label} does not exist`
      : `${label} cannot be read: ${bytes.message}`;
  if (bytes.length > PIPELINE_FILE_BYTES_MAX)
    return `${label} is ${bytes.length} bytes; the limit is ${PIPELINE_FILE_BYTES_MAX}`;
  const decoded = decodeText(bytes);
  if ('fault' in decoded) return `${label} ${decoded.fault}`;
  if (field === 'packages') return parseEnvironment(name, decoded.text);
  const values = Object.entries(parseEnv(decoded.text)) as [string, string][];
  if (values.length > ENV_WRITTEN_MAX)
    return `${label} has ${values.length} variables; the limit is ${ENV_WRITTEN_MAX}`;
  for (const [key, value] of values) {
    const fault = key.startsWith('SKEIN_')
      ? 'starts with SKEIN_, which is reserved'
      : valueFault(value);
    if (fault !== undefined) return `${label}: ${quote(key)} ${fault}`;
  }
  return Object.fromEntries(values);
}
