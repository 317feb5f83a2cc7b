/**
 * Translates `actions/upload-artifact`. A step copies the files to `.artifacts/NAME`, laid out as
 * in the original artifact, and that directory is the module's output.
 */
import { shellQuote } from '../../../core/text/shell-quote.ts';
import { hasExpression } from '../../../pipeline/expressions/syntax.ts';
import type { ActionTranslation } from '../action-use.ts';
import { info } from '../../notes.ts';
import { actionNameOf, type ActionCall } from './action-call.ts';
import {
  GLOB,
  isPlainGlob,
  masked,
  pathOf,
  regexOf,
  segmentsOf,
  shellWord,
  WILDCARD,
} from './paths.ts';

export const UPLOAD = 'actions/upload-artifact';
export const ARTIFACTS_OUTPUT = 'artifacts';
export const ARTIFACTS_DIRECTORY = '.artifacts';

const BY_HAND = `copy the files to ${ARTIFACTS_DIRECTORY}/NAME in a step`;

type Segments = readonly string[];

export function translateUpload(call: ActionCall): ActionTranslation {
  const name = call.template('name', call.resolved('name') ?? 'artifact');
  const isReplacing = call.flag('overwrite');
  if (/["/:<>|*?\\\n]|^[.~-]/.test(masked(name, 'x')))
    call.refuse('name', 'is not a usable artifact name', 'rename the artifact');
  const ifMissing = call.choice('if-no-files-found', ['warn', 'error', 'ignore']);
  const complaint = 'echo "No files were found for ${artifact##*/}" >&2';
  const run = [
    `artifact=${stagingDirectory(call)}/${shellWord(name)}`,
    ...(isReplacing ? ['rm -rf "$artifact"'] : []),
    ...copyScript(call),
    ...(ifMissing === 'warn' ? [`[ -d "$artifact" ] || ${complaint}`] : []),
    ...(ifMissing === 'error' ? [`[ -d "$artifact" ] || { ${complaint}; exit 1; }`] : []),
  ];
  call.finish('compression-level', {
    'retention-days': info('nodes keep artifacts for the time set by --blob-retention'),
  });
  return { commands: [{ name: `Upload ${name}`, run: run.join('\n') }] };
}

/**
 * Declares the module's output, and returns the directory in which the job collects its artifacts.
 * If other steps follow an upload, it stays outside the working directory until they have ended.
 */
function stagingDirectory({ use: { module }, steps }: ActionCall): string {
  const names = steps.map(actionNameOf);
  const isFollowed = names.slice(names.indexOf(UPLOAD)).some((name) => name !== UPLOAD);
  const temporary = `"$RUNNER_TEMP"/${ARTIFACTS_DIRECTORY}`;
  if (isFollowed && !module.outputs.has(ARTIFACTS_OUTPUT))
    module.finalSteps.push({
      name: 'Keep the artifacts',
      if: 'always()',
      shell: 'sh',
      'working-directory': '.',
      run: `[ ! -d ${temporary} ] || mv ${temporary} .`,
    });
  module.outputs.set(ARTIFACTS_OUTPUT, { path: ARTIFACTS_DIRECTORY, optional: true });
  module.keepsOutputsOnFailure = true;
  return isFollowed ? temporary : ARTIFACTS_DIRECTORY;
}

/** Returns the commands that copy the matching files to `$artifact`. */
function copyScript(call: ActionCall): string[] {
  const { included, excluded } = readPatterns(call);
  const word = (segments: Segments): string =>
    shellWord(call.template('path', pathOf(segments)), GLOB);
  const hasHidden = call.flag('include-hidden-files');
  // `find` lists everything below a directory, so a trailing `**` adds nothing.
  const searched = included.map((segments) =>
    segmentsOf(
      pathOf(segments)
        .replace(/(?:^|(?<=.)\/)\*\*(?:\/\*)?$/, '/.')
        .replace(/^\/\.$/, '.'),
    ),
  );
  const computed = included.filter((segments) => isComputed(call, segments));
  if (computed.length > 0)
    call.mention(
      'path',
      'is computed by the run',
      'it must name one file or directory that exists',
    );
  const filters = excluded.map((each) => ` | sed -E ${shellQuote(`\\#${regexOf(each)}#d`)}`);
  const [only] = included;
  const mayBeFile = included.length === 1 && only!.length > 0 && !only!.some(isWild);
  const root = mayBeFile ? only! : commonRoot(call, included);
  const skipped = hasHidden ? ARTIFACTS_DIRECTORY : "'.?*'";
  const isVariable = mayBeFile || root.some((segment) => hasExpression(segment) || segment === '~');
  const prefix = isVariable ? '"${root%/}"/' : `${word(root).replace(/^\/$/, '')}/`;
  return [
    ...(hasHidden && searched.flat().some(isWild) ? ['shopt -s dotglob'] : []),
    ...computed.map((segments) => `ls -d ${word(segments)}`),
    ...(isVariable ? [`root=${word(root)}`] : []),
    ...(mayBeFile ? ['[ -d "$root" ] || root=$(dirname "$root")'] : []),
    ...loopOver(searched, word, skipped),
    `  [ ! -e "$path" ] || find -L "$path" -name ${skipped} -prune -o -type f -print`,
    `done${filters.join('')} | while IFS= read -r file; do`,
    `  copy=$artifact/\${file#${prefix}}`,
    '  mkdir -p "${copy%/*}"; cp -f "$file" "$copy"',
    'done',
  ];
}

/**
 * Opens a loop that sets `path` to each match of the patterns. `find` expands `**`, because the
 * bash 3.2 of macOS has no `globstar`. It follows symbolic links, as the action does.
 * @param skipped A pattern for the names of directories that are not searched.
 */
function loopOver(
  patterns: readonly Segments[],
  word: (segments: Segments) => string,
  skipped: string,
): string[] {
  if (!patterns.flat().includes('**')) return [`for path in ${patterns.map(word).join(' ')}; do`];
  const print = String.raw`printf '%s\n'`;
  const each = 'while IFS= read -r path; do';
  const list = (segments: Segments): string => {
    const at = segments.lastIndexOf('**');
    if (at === -1) return `${print} ${word(segments)}`;
    const rest = word(['', ...segments.slice(at + 1)]);
    return `${list(segments.slice(0, at))} | directories | ${each} ${print} "$path"${rest}; done`;
  };
  return [
    `directories() { ${each}`,
    '  [ -d "$path" ] || continue',
    `  ${print} "$path"; find -L "$path" -mindepth 1 -name ${skipped} -prune -o -type d -print || :`,
    'done; }',
    '{',
    ...patterns.map((segments) => `  ${list(segments)}`),
    `} | ${each}`,
  ];
}

function readPatterns(call: ActionCall): { included: Segments[]; excluded: Segments[] } {
  const included: Segments[] = [];
  const excluded: Segments[] = [];
  const refuse = (problem: string): void => call.refuse('path', problem, BY_HAND);
  for (const line of new Set(call.lines('path'))) {
    const isExclusion = line.startsWith('!');
    const segments = segmentsOf(line.replace(/^!\s*/, ''));
    const path = pathOf(segments);
    if (!isPlainGlob(path) || segments.includes('..')) refuse(`has the unusual pattern ${line}`);
    else if (hasPatternValue(call, path)) refuse('takes patterns from an expression');
    else if (isExclusion && (hasExpression(path) || path.startsWith('~')))
      refuse('has an exclusion that depends on the run');
    else if (!isExclusion && excluded.some((other) => overlap(other, segments)))
      refuse('includes files again after excluding them');
    (isExclusion ? excluded : included).push(segments);
  }
  if (included.length === 0) refuse('is missing');
  return { included, excluded };
}

/** Whether an expression in the path is known to yield wildcards or several lines. */
function hasPatternValue(call: ActionCall, path: string): boolean {
  const count = (text: string): number => text.split(/[*?[\n!~]/).length;
  const written = count(masked(path, ''));
  return call.values('path', path)?.some((value) => count(value) > written) === true;
}

/** Whether the whole path is an expression whose value could be a pattern or a list. */
function isComputed(call: ActionCall, segments: Segments): boolean {
  const path = pathOf(segments);
  return masked(path, '') === '' && call.values('path', path) === undefined;
}

function isWild(segment: string): boolean {
  return WILDCARD.test(masked(segment, ''));
}

/** Returns the segments before the first wildcard. */
function searchPath(segments: Segments): Segments {
  const wild = segments.findIndex(isWild);
  return wild === -1 ? segments : segments.slice(0, wild);
}

function overlap(a: Segments, b: Segments): boolean {
  const other = searchPath(b);
  return searchPath(a).every((segment, at) => (other[at] ?? segment) === segment);
}

/** Returns the directory that the artifact's paths are relative to. */
function commonRoot(call: ActionCall, patterns: readonly Segments[]): Segments {
  const [first = [], ...others] = patterns.map(searchPath);
  const end = first.findIndex((segment, at) => others.some((other) => other[at] !== segment));
  const root = end === -1 ? first : first.slice(0, end);
  // Below the root, an expression or another starting point could hide a further common directory.
  const next = [first, ...others].map((segments) => segments[root.length]);
  const isOutside = root.length === 0 && next.some((segment) => segment === '' || segment === '~');
  const isOpen = next.some((segment) => segment !== undefined && masked(segment, '') === '');
  if (isOutside || (isOpen && !next.includes(undefined)))
    call.refuse('path', 'has paths whose common directory is not known', BY_HAND);
  return root;
}
