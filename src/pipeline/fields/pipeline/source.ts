/** Reads the top-level `source`: the files next to the pipeline that are sent with a run. */
import path from 'node:path';
import { PATTERN_LENGTH_MAX } from '../../../core/cell/spec/limits.ts';
import { SOURCE_PATTERNS_MAX } from '../../limits.ts';
import { Fields } from '../../text/map-reader.ts';
import { quote, type Problems } from '../../text/problems.ts';
import { pathFault } from '../module/source.ts';
import * as types from '../value-types.ts';
import { definePipelineField, type CommonSource } from './field.ts';
import { readRemote, remoteKeys, type RemoteSource } from './remote-source.ts';

const FORM = '. (the directory of the pipeline file), a path or a pattern in it, or a list of them';

export interface SourcePatterns {
  /** The paths and patterns as written. The list is empty if the run has no source files. */
  readonly source: readonly string[];
  /** The generations of history in the modules' `.git`, or 0 for all. Absent if they get none. */
  readonly gitDepth?: number;
  /** Set if `.git` also has the default branch, and the base of a pull request. */
  readonly gitBase?: true;
  /** The repository that the files come from. Absent if they are next to the pipeline file. */
  readonly remote?: RemoteSource;
}

const DEPTH_MAX = 1_000_000;

const pathsType = types.oneOrList(types.text({ maxLength: PATTERN_LENGTH_MAX + 1 }), {
  maxItems: SOURCE_PATTERNS_MAX,
});
const optionsType = types.map({
  paths: {
    type: pathsType,
    description: 'The paths and patterns.',
    default: '`.`',
  },
  git: {
    type: types.anyOf(types.boolean, types.nonEmptyText(PATTERN_LENGTH_MAX)),
    description:
      '`true` adds a `.git` directory with the current branch, its history and its tags, so that git commands work. A URL fetches the files and `.git` from that repository instead.',
    default: '`false`',
  },
  ...remoteKeys,
  depth: {
    type: types.integer(0, DEPTH_MAX),
    description: 'Limits the history in `.git`, like `git clone --depth`. 0 means no limit.',
    default: '`0`, or `1` with a URL',
  },
  base: {
    type: types.boolean,
    description:
      'Adds the default branch to `.git`, and the base of a pull request, for tools that compare with them, such as `turbo --affected`.',
    default: '`false`',
  },
});

export const pipelineSourceField = definePipelineField({
  keys: {
    source: {
      type: types.anyOf(pathsType, optionsType),
      description:
        "The files that are copied into each module's working directory, as paths and patterns relative to the pipeline file. `.` selects its whole directory, and `!PATTERN` excludes files.",
      reference: 'src/pipeline/fields/pipeline/source.md',
    },
  },
  read(fields, problems, { file: { directory, common } }): SourcePatterns {
    const own = readSource(fields, problems);
    if (common === undefined) return own;
    return { ...own, source: commonSource(fields, own.source, directory, common, problems) };
  },
  toJson({ source, gitDepth, gitBase, remote }) {
    const base = gitBase && { base: true };
    if (remote !== undefined) {
      const { url, ...rest } = remote;
      return { source: { paths: source, git: url, ...rest, depth: gitDepth ?? 1, ...base } };
    }
    if (gitDepth !== undefined)
      return { source: { paths: source, git: true, depth: gitDepth, ...base } };
    return source.length === 0 ? {} : { source };
  },
});

function readSource(fields: Fields, problems: Problems): SourcePatterns {
  const node = fields.get('source');
  if (node?.kind !== 'map') return { source: checkPatterns(fields, 'source', problems) };
  const map = new Fields(node, '`source`', { known: types.keyNames(optionsType) }, problems);
  const source = map.get('paths') === undefined ? ['.'] : checkPatterns(map, 'paths', problems);
  const depth = map.integer('depth', { min: 0, max: DEPTH_MAX });
  const base = map.flag('base') === true ? ({ gitBase: true } as const) : undefined;
  const remote = readRemote(map, problems);
  if (remote !== undefined) {
    if (source.some((pattern) => pattern.replace(/^!/, '').split('/').includes('..')))
      problems.add(map.keySpan('paths'), '`source`: `paths` points outside the repository');
    return { source, gitDepth: depth ?? 1, ...base, remote };
  }
  if (map.flag('git') === true) return { source, gitDepth: depth ?? 0, ...base };
  if (base !== undefined) problems.add(map.keySpan('base'), '`source`: `base` needs `git: true`');
  if (depth !== undefined)
    problems.add(map.keySpan('depth'), '`source`: `depth` needs `git: true`');
  return { source };
}

function checkPatterns(fields: Fields, key: string, problems: Problems): readonly string[] {
  const patterns = fields.texts(key, SOURCE_PATTERNS_MAX) ?? [];
  for (const { text, span } of patterns) {
    const fault = pathFault(text.replace(/^!/, ''), fields);
    if (fault !== undefined)
      problems.add(span, `\`source\` ${fault}`, { found: quote(text), allowed: FORM });
  }
  const [first] = patterns;
  if (first !== undefined && patterns.every(({ text }) => text.startsWith('!')))
    problems.add(first.span, '`source` contains only exclusions', {
      hint: `list the files to include first: [., ${JSON.stringify(first.text)}]`,
    });
  return patterns.map(({ text }) => text);
}

/**
 * Returns the `source` patterns of a reusable pipeline, which are always those of the including
 * pipeline. Reports a problem if the reusable pipeline declares different ones.
 */
function commonSource(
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
      '`source` differs from the `source` of the including pipeline',
      {
        hint: 'all modules of a run share the same source files; list them in the including pipeline and remove `source` here',
      },
    );
  return common.patterns;
}
