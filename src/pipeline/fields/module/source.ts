/** Reads a module's `source`, which selects the source files that the module receives. */
import { FILES_PER_MODULE_MAX, PATTERN_LENGTH_MAX } from '../../../core/cell/spec/limits.ts';
import { SOURCE_VARIABLE, sourceParam } from '../../../core/cell/spec/source.ts';
import type { InputNode } from '../../text/input.ts';
import type { Fields } from '../../text/map-reader.ts';
import type { Problems } from '../../text/problems.ts';
import * as types from '../value-types.ts';
import { defineField } from './field.ts';

export interface SourceDirectory {
  /** The source directory that becomes the working directory: '' for the root, null for none. */
  readonly source: string | null;
}

const folderType = types.map({
  folder: {
    type: types.text({ maxLength: PATTERN_LENGTH_MAX }),
    description: 'The subdirectory of the source files that becomes the working directory.',
    required: true,
  },
});

export const sourceField = defineField({
  keys: {
    source: {
      type: types.anyOf(types.boolean, folderType),
      description:
        "Selects which of the pipeline's source files the module receives. With `false`, its working directory starts empty.",
      default: 'all source files',
    },
  },
  read: (fields, problems, { pipeline }): SourceDirectory => ({
    source: checkModuleSource(fields, pipeline.source, problems),
  }),
  compile({ source }, _context, { files = { inputs: [], outputs: [] } }) {
    if (source === null) return {};
    const input = { variable: SOURCE_VARIABLE, param: sourceParam(source) };
    return { files: { ...files, inputs: [...files.inputs, input] } };
  },
  toJson: ({ source }, pipeline) =>
    pipeline.source.length === 0 ? {} : { source: source === null ? false : { folder: source } },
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
      fields.wrong(node, 'source', 'must be false or a map with `folder`', {
        allowed: 'false, or { folder: PATH }',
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
  if (node.kind !== 'map' || node.entries.length !== 1) return undefined;
  const [entry] = node.entries;
  return entry?.key === 'folder' &&
    entry.value.kind === 'scalar' &&
    typeof entry.value.value === 'string'
    ? entry.value.value
    : undefined;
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
