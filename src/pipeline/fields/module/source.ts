/** Reads a module's `source`, which selects the source files that the module receives. */
import { hash } from 'node:crypto';
import { FILES_PER_MODULE_MAX, PATTERN_LENGTH_MAX } from '../../../core/cell/spec/limits.ts';
import { SOURCE_VARIABLE, sourceParam } from '../../../core/cell/spec/files/source.ts';
import type { InputNode } from '../../text/input.ts';
import type { Fields } from '../../text/map-reader.ts';
import type { Problems } from '../../text/problems.ts';
import * as types from '../value-types.ts';
import { defineField } from './field.ts';
import { SOURCE_PATTERNS_MAX } from '../../limits.ts';

export interface SourceSelection {
  /** The run parameter that holds the files. */
  readonly param: string;
  /** The directory that becomes the working directory, or '' for the root. */
  readonly folder: string;
  /** The patterns that select files within `folder`, or none for all of them. */
  readonly paths: readonly string[];
}

export interface SourceDirectory {
  /** The source directory that becomes the working directory: '' for the root, null for none. */
  readonly source: string | null;
  /** The paths and patterns within it that the module receives. The default is everything. */
  readonly sourcePaths?: readonly string[];
}

export function selectionOf(module: SourceDirectory): SourceSelection | undefined {
  const { source: folder, sourcePaths: paths = [] } = module;
  if (folder === null) return undefined;
  if (paths.length === 0) return { param: sourceParam(folder), folder, paths };
  // No `folder` contains a backslash.
  const name = `\\${hash('sha256', JSON.stringify(paths)).slice(0, 16)}`;
  return { param: sourceParam(folder === '' ? name : `${folder}/${name}`), folder, paths };
}

/** Returns the distinct selections of some modules. */
export function selectionsOf(modules: readonly SourceDirectory[]): SourceSelection[] {
  const all = modules.flatMap((module) => selectionOf(module) ?? []);
  return [...new Map(all.map((each) => [each.param, each])).values()];
}

const pathType = types.text({ maxLength: PATTERN_LENGTH_MAX + 1 });
const pathCount = { minItems: 1, maxItems: SOURCE_PATTERNS_MAX };
const folderType = types.map({
  folder: {
    type: types.text({ maxLength: PATTERN_LENGTH_MAX }),
    description: 'The subdirectory of the source files that becomes the working directory.',
    default: '`.`',
  },
  paths: {
    type: types.oneOrList(pathType, pathCount),
    description: 'The paths and patterns within `folder` that the module receives.',
    default: '`.`',
  },
});

export const sourceField = defineField({
  keys: {
    source: {
      type: types.anyOf(types.boolean, types.list(pathType, pathCount), folderType),
      description:
        "Selects which of the pipeline's source files the module receives. With `false`, its working directory starts empty. A list is short for `paths`.",
      reference: [
        '`source: [train.py, lib]` and `source: [., "!plot.py"]` select files. Symlinks to directories and to other files then become copies. With `source: { folder: web, paths: [src] }`, the module gets only `web/src`, as `src`.',
      ],
      default: 'all source files',
    },
  },
  read: (fields, problems, { pipeline }): SourceDirectory => {
    const source = checkModuleSource(fields, pipeline.source, problems);
    const sourcePaths = source === null ? [] : checkPaths(fields);
    return { source, ...(sourcePaths.length > 0 && { sourcePaths }) };
  },
  compile(module, _context, { files = { inputs: [], outputs: [] } }) {
    const selection = selectionOf(module);
    if (selection === undefined) return {};
    const input = { variable: SOURCE_VARIABLE, param: selection.param };
    return { files: { ...files, inputs: [...files.inputs, input] } };
  },
  toJson: ({ source, sourcePaths: paths }, pipeline) =>
    pipeline.source.length === 0
      ? {}
      : { source: source === null ? false : { folder: source, ...(paths && { paths }) } },
});

/**
 * Returns the source directory that becomes the working directory: '' for the root, or null if the
 * module starts empty.
 * @param common The pipeline's `source` patterns.
 */
function checkModuleSource(
  fields: Fields,
  common: readonly string[],
  problems: Problems,
): string | null {
  const node = fields.get('source');
  const inputs = fields.get('inputs');
  // Source files are delivered as an additional input, so they count towards the limit on `inputs`.
  if (
    common.length > 0 &&
    !(node?.kind === 'scalar' && node.value === false) &&
    inputs?.kind === 'map' &&
    inputs.entries.length === FILES_PER_MODULE_MAX
  )
    problems.add(inputs.span, `${fields.label('inputs')} has ${FILES_PER_MODULE_MAX} entries`, {
      allowed: `at most ${FILES_PER_MODULE_MAX - 1} in a module with source files`,
    });
  const isCall =
    fields.get('call') !== undefined ||
    (fields.get('uses')?.kind === 'scalar' && String(fields.text('uses')).startsWith('fn:'));
  const hasNoDirectory = isCall || fields.get('worker') !== undefined;
  if (node === undefined) return common.length === 0 || hasNoDirectory ? null : '';
  if (node.kind === 'scalar' && node.value === false) return null;
  const folder = folderOf(node);
  if (folder === undefined)
    return (
      fields.wrong(node, 'source', 'must be false, a list or a map with `folder` or `paths`', {
        allowed: 'false, [PATH], or { folder: PATH, paths: [PATH] }',
        hint: 'to choose which files are uploaded, set `source` on the pipeline',
      }) ?? null
    );
  const fault = folder.split('/').includes('..')
    ? 'points outside the source files'
    : folder === ''
      ? undefined
      : pathFault(folder, fields);
  if (fault !== undefined)
    problems.add(node.span, `${fields.label('source')}: \`folder\` ${fault}`, {
      allowed: 'a subdirectory of the source files',
    });
  else if (isCall)
    problems.add(
      fields.keySpan('source'),
      `${fields.label('source')} is not supported for registered functions`,
      { hint: 'they have no working directory' },
    );
  else if (common.length === 0)
    problems.add(
      fields.keySpan('source'),
      `${fields.label('source')}: the pipeline has no source files`,
      {
        hint: 'add `source: .` to the pipeline',
      },
    );
  return normalizeRelativePath(folder);
}

function folderOf(node: InputNode): string | undefined {
  if (node.kind === 'scalar') return node.value === true ? '' : undefined;
  if (node.kind === 'list') return '';
  if (node.kind !== 'map') return undefined;
  const { entries } = node;
  if (entries.length === 0 || entries.some(({ key }) => key !== 'folder' && key !== 'paths'))
    return undefined;
  const folder = entries.find(({ key }) => key === 'folder')?.value;
  return folder === undefined ? '' : stringOf(folder);
}

function stringOf(node: InputNode): string | undefined {
  return node.kind === 'scalar' && typeof node.value === 'string' ? node.value : undefined;
}

/** Returns the module's own patterns, normalised, or none if it receives its whole directory. */
function checkPaths(fields: Fields): string[] {
  const given = fields.get('source');
  if (given?.kind !== 'list' && given?.kind !== 'map') return [];
  const node =
    given.kind === 'list' ? given : given.entries.find(({ key }) => key === 'paths')?.value;
  if (node === undefined) return [];
  const items = node.kind === 'list' ? node.items : [node];
  const allowed = `up to ${SOURCE_PATTERNS_MAX} paths and patterns, such as [train.py, lib] or [., "!plot.py"]`;
  if (items.length > SOURCE_PATTERNS_MAX)
    fields.wrong(node, 'source', `has ${items.length} paths`, { allowed });
  if (items.every((item) => stringOf(item)?.startsWith('!') === true))
    fields.wrong(node, 'source', 'includes no files', { allowed });
  return items.flatMap((item) => {
    const text = stringOf(item);
    if (text === undefined)
      return fields.wrong(item, 'source', 'must list strings', { allowed }) ?? [];
    const path = text.replace(/^!/, '');
    const fault = path.split('/').includes('..')
      ? 'points outside the working directory'
      : pathFault(path, fields);
    if (fault !== undefined) fields.wrong(item, 'source', fault, { allowed });
    return (path === text ? '' : '!') + (normalizeRelativePath(path) || '.');
  });
}

export function pathFault(text: string, fields: Fields): string | undefined {
  if (text.trim() === '') return 'is empty';
  if (text.length > PATTERN_LENGTH_MAX) return `has more than ${PATTERN_LENGTH_MAX} characters`;
  if (/\p{Cc}/u.test(text) || !text.isWellFormed())
    return 'contains a control character or an unpaired surrogate';
  if (text.includes('${{')) return fields.expressionFault;
  if (text.includes('\\')) return 'contains a backslash; use / as the path separator';
  if (/^(?:\/|~|[A-Za-z]:)/.test(text)) return 'must be relative to the pipeline file';
  return undefined;
}

/** Normalises a relative path: `./web/` becomes `web`, and `.` becomes ''. */
export function normalizeRelativePath(text: string): string {
  return text
    .split('/')
    .filter((part) => part !== '' && part !== '.')
    .join('/');
}
