/** Reads `source`: of the pipeline, the files beside it that come along; of a module, which of them it gets. */
import path from 'node:path';
import { FILES_PER_MODULE_MAX, PATTERN_LENGTH_MAX } from '../../../core/cell/spec/limits.ts';
import type { Fields } from '../../text/map-reader.ts';
import type { InputNode } from '../../text/input.ts';
import { SOURCE_PATTERNS_MAX } from '../../limits.ts';
import { quote, type Problems } from '../../text/problems.ts';

const FORM = '. (the folder of the pipeline), a path or a pattern in it, or a list of them';

/** @returns as written; empty when nothing comes along. */
export function checkSource(fields: Fields, problems: Problems): readonly string[] {
  const patterns = fields.texts('source', SOURCE_PATTERNS_MAX) ?? [];
  for (const { text, span } of patterns) {
    const fault = pathFault(text.replace(/^!/, ''));
    if (fault !== undefined)
      problems.add(span, `\`source\` ${fault}`, { found: quote(text), allowed: FORM });
  }
  const [first] = patterns;
  if (first !== undefined && patterns.every(({ text }) => text.startsWith('!')))
    problems.add(first.span, '`source` only says what stays away', {
      hint: `put what comes along in front: [., ${JSON.stringify(first.text)}]`,
    });
  return patterns.map(({ text }) => text);
}

/** What comes along with the pipeline that uses this one as a part. */
export interface CommonSource {
  readonly directory: string;
  readonly patterns: readonly string[];
}

/** @param own what the part says itself: it may say the same. @returns what its modules find. */
export function commonSource(
  fields: Fields,
  own: readonly string[],
  directory: string | null,
  common: CommonSource,
  problems: Problems,
): readonly string[] {
  const placed = (from: string | null, patterns: readonly string[]): string =>
    patterns
      .map(
        (each) => (each.startsWith('!') ? '!' : '') + path.join(from ?? '', each.replace(/^!/, '')),
      )
      .toSorted()
      .join('\n');
  if (own.length > 0 && placed(directory, own) !== placed(common.directory, common.patterns))
    problems.add(
      fields.keySpan('source'),
      '`source` differs from that of the pipeline which uses this one',
      {
        hint: 'all modules of a run get the same files: name them in that pipeline, and leave `source` out here',
      },
    );
  return common.patterns;
}

/**
 * @param common what comes along with the run.
 * @returns the folder of the sources that becomes the work folder, '' for all of them; null = the work folder is empty.
 */
export function checkModuleSource(
  fields: Fields,
  common: readonly string[],
  problems: Problems,
): string | null {
  const node = fields.get('source');
  const inputs = fields.get('inputs');
  // The files beside the pipeline travel as one more of them.
  if (
    common.length > 0 &&
    !(node?.kind === 'scalar' && node.value === false) &&
    inputs?.kind === 'map' &&
    inputs.entries.length === FILES_PER_MODULE_MAX
  )
    problems.add(inputs.span, `${fields.label('inputs')} has ${FILES_PER_MODULE_MAX} entries`, {
      allowed: `at most ${FILES_PER_MODULE_MAX - 1} beside \`source\``,
    });
  const isCall =
    fields.get('call') !== undefined ||
    (fields.get('uses')?.kind === 'scalar' && String(fields.text('uses')).startsWith('fn:'));
  if (node === undefined) return common.length === 0 || isCall ? null : '';
  if (node.kind === 'scalar' && node.value === false) return null;
  const folder = folderOf(node);
  if (folder === undefined)
    return (
      fields.wrong(node, 'source', 'must be false or a map with `folder`', {
        allowed: 'false, or { folder: PATH }',
        hint: 'which files come along says `source` of the pipeline',
      }) ?? null
    );
  const fault = folder.split('/').includes('..')
    ? 'leads out of the sources'
    : folder === ''
      ? undefined
      : pathFault(folder);
  if (fault !== undefined)
    problems.add(node.span, `${fields.label('source')}: \`folder\` ${fault}`, {
      allowed: 'a folder of the sources',
    });
  else if (isCall)
    problems.add(
      fields.keySpan('source'),
      `${fields.label('source')} is not for registered functions`,
      { hint: 'they have no folder of their own' },
    );
  else if (common.length === 0)
    problems.add(fields.keySpan('source'), `${fields.label('source')}: no files come along`, {
      hint: 'add `source: .` to the pipeline',
    });
  return plainPath(folder);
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

function pathFault(text: string): string | undefined {
  if (text.trim() === '') return 'names nothing';
  if (text.length > PATTERN_LENGTH_MAX) return `has more than ${PATTERN_LENGTH_MAX} characters`;
  if (/\p{Cc}/u.test(text) || !text.isWellFormed())
    return 'holds a control character or half of a surrogate pair';
  if (text.includes('${{')) return 'holds an expression, which only `run` and `env` may';
  if (text.includes('\\')) return 'holds a backslash: parts of a path are separated by /';
  if (/^(?:\/|~|[A-Za-z]:)/.test(text)) return 'is not relative to the pipeline file';
  return undefined;
}

/** `./web/` → `web`; `.` → ''. */
export function plainPath(text: string): string {
  return text
    .split('/')
    .filter((part) => part !== '' && part !== '.')
    .join('/');
}
