/** Reads a `share:NAME/PATH` that is written in `inputs` or `foreach`. */
import { isSharePath, readSharePath } from '../../core/cell/spec/shares/share-path.ts';
import type { Json } from '../../records/json.ts';
import { namesOf, renamedTemplate, type Rename } from '../expressions/renaming.ts';
import { unlessInvalid } from '../expressions/syntax.ts';
import { checkTemplate, type CheckContext } from './references.ts';
import * as types from './value-types.ts';
import type { InputNode } from '../text/input.ts';
import { Fields } from '../text/map-reader.ts';
import { quote, type Problems, type Span } from '../text/problems.ts';

export interface ShareLiteral {
  /** The text `share:NAME/PATH`, whose path may contain expressions. */
  readonly path: string;
  readonly checksum: boolean;
}

const pathType = types.matching(/^share:/, 'share path');
const mapType = types.map({
  path: {
    type: pathType,
    description:
      'A file, directory or pattern on a share. An expression may use `params` and `git`.',
    required: true,
    expressions: true,
  },
  checksum: {
    type: types.boolean,
    description: 'Identifies the files by their content instead of their size and time.',
    default: '`false`',
  },
});
export const shareLiteralType = types.anyOf(pathType, mapType);

/** Returns undefined if the value does not refer to a share. */
export function readShareLiteral(
  node: InputNode,
  label: string,
  problems: Problems,
): ShareLiteral | undefined {
  const text = node.kind === 'map' ? node.entries.find(({ key }) => key === 'path')?.value : node;
  if (text?.kind !== 'scalar' || !isSharePath(String(text.value))) return undefined;
  const path = String(text.value);
  const where = readSharePath(path);
  if ('problem' in where) problems.add(text.span, `${label}: ${quote(path)} ${where.problem}`);
  const known = types.keyNames(mapType);
  const checksum =
    node.kind === 'map' && new Fields(node, label, { known }, problems).flag('checksum') === true;
  return { path, checksum };
}

export function checkShareLiteral(
  { path }: ShareLiteral,
  span: Span,
  { scope, text, problems }: CheckContext,
): void {
  const label = `${scope.label}: a path on a share`;
  const other = unlessInvalid(() => namesOf(path))?.find(
    ({ context }) => context !== 'params' && context !== 'git',
  );
  if (other === undefined) checkTemplate(path, span, text, { ...scope, label }, problems);
  else
    problems.add(span, `${label} cannot refer to ${quote(other.context)}`, {
      allowed: 'expressions over params and git',
      hint: 'to give each item its own files, use `foreach: share:NAME/PATTERN` or a table with `file` columns; or take the directory as an input, and choose the file in the command',
    });
}

export function renamedLiteral(share: ShareLiteral, rename: Rename): ShareLiteral {
  return { ...share, path: renamedTemplate(share.path, rename) };
}

export function literalToJson({ path, checksum }: ShareLiteral): Json {
  return checksum ? { path, checksum } : path;
}
