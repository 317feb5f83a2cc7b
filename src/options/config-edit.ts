/** Changes the configuration file, and preserves its comments and the order of its keys. */
import { randomBytes } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { isMap, isNode, isScalar, isSeq, YAMLMap, type Document } from 'yaml';
import { SkeinError } from '../errors.ts';
import { configDocument, readConfigText } from './config-file.ts';

/** The new value of each key. Undefined removes the key. */
export type ConfigChanges = Readonly<Record<string, string | readonly string[] | undefined>>;

/**
 * Returns the text of the file with the changes applied, without writing or validating it.
 * @throws SkeinError OPTION_INVALID
 */
export function editedConfig(path: string, changes: ConfigChanges): string {
  const document = configDocument(readConfigText(path) ?? '', path);
  const map = isMap(document.contents) ? document.contents : new YAMLMap();
  document.contents = map;
  for (const [key, value] of Object.entries(changes)) {
    if (value === undefined) remove(document, map, key);
    else replace(document, map, key, value);
  }
  // An empty mapping is written as `{}`, and keys added later must not continue in that style.
  map.flow = false;
  return document.toString({ lineWidth: 0, flowCollectionPadding: false });
}

function replace(document: Document, map: YAMLMap, key: string, value: unknown): void {
  const before: unknown = map.get(key, true);
  const node = document.createNode(value);
  if (isNode(before)) {
    node.comment = before.comment ?? null;
    node.commentBefore = before.commentBefore ?? null;
  }
  if (isSeq(before) && isSeq(node)) {
    // Items that stay in the list keep their comments.
    node.flow = before.flow ?? false;
    node.items = node.items.map(
      (item) => before.items.find((old) => String(old) === String(item)) ?? item,
    );
  }
  map.set(key, node);
}

/** Removes a key. The comment above it stays, because it may describe the following keys too. */
function remove(document: Document, map: YAMLMap, key: string): void {
  const at = map.items.findIndex((pair) => String(pair.key) === key);
  if (at === -1) return;
  const [removed] = map.items.splice(at, 1);
  const comment = isScalar(removed?.key) ? removed.key.commentBefore : undefined;
  if (typeof comment !== 'string') return;
  const above = (other?: string | null): string => (other ? `${comment}\n${other}` : comment);
  const next = map.items[at]?.key;
  if (isNode(next)) next.commentBefore = above(next.commentBefore);
  else document.comment = above(document.comment);
}

/**
 * Replaces the file atomically. If it is a symbolic link, its target is replaced.
 * @throws SkeinError OPTION_INVALID
 */
export function writeConfig(path: string, text: string): void {
  const exists = existsSync(path);
  const target = exists ? realpathSync(path) : path;
  const temporary = `${target}.${randomBytes(4).toString('hex')}.tmp`;
  try {
    if (exists && !statSync(target).isFile()) throw new Error('it is not a regular file');
    mkdirSync(dirname(target), { recursive: true, mode: 0o700 });
    const mode = exists ? statSync(target).mode & 0o777 : 0o600;
    writeFileSync(temporary, text, { flag: 'wx', mode, flush: true });
    renameSync(temporary, target);
  } catch (cause) {
    if (existsSync(temporary)) rmSync(temporary);
    throw new SkeinError(
      'OPTION_INVALID',
      `The configuration file ${path} cannot be written: ${(cause as Error).message}`,
      { hint: 'Check the permissions of its directory, or name another file in SKEIN_CONFIG.' },
      { cause },
    );
  }
}
