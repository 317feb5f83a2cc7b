/**
 * Makes an imported script fail where it uses an environment variable that nothing has set. The
 * shell decides that when it gets there, so it sees what the image, the node and sourced files set.
 */
import { scanShell, type ShellOutline, type TextRange } from '../pipeline/shell/scanner.ts';
import { ARRAY } from '../pipeline/shell/simple-command.ts';
import { chargePipeline } from '../pipeline/work-limit.ts';

const REMEDY = 'add it to env or secrets';
/** `$NAME`, `${NAME}`, or the start of an expansion such as `${NAME%.txt}` that has no default. */
const USE =
  /\$([A-Za-z]\w*)|\$\{([A-Za-z]\w*)\}|(?<=(?<!\\)\$\{#?)([A-Za-z]\w*)(?=[#%/^,}]|:[\d ])/g;
/** A shell sets these only in some situations, or does without them. */
const OF_THE_SHELL =
  /^(?:BASH\w*|E?UID|FUNCNAME|HOME|HOSTNAME|IFS|LANG|LD_LIBRARY_PATH|LINENO|OLDPWD|OPTARG|OSTYPE|PATH|PIPESTATUS|PPID|PWD|RANDOM|REPLY|SECONDS|SHELL|TMPDIR|USER)$/;
/** These commands set or test the variables that their arguments name. */
const NAMES_VARIABLES =
  /^(?:\[\[?|declare|for|getopts|local|mapfile|printenv|read|readarray|select|test|typeset|unset)$/;
const TESTS = /^(?:\[\[?|case|test)$/;
/** A failed expansion ends only a subshell, whose exit code the script may never look at. */
const SUBSHELL = /\$\(|`|\|/;
/** What follows one of these on its line is not always expanded, or may have been set by then. */
const BRANCH = /[;&)]|\|\||\$\{\w+:?[-+=?]|^(?:[{}]|(?:do|done|elif|else|esac|fi|function|then)\b)/;
/** A check on a line of its own would replace this. */
const LAST_STATUS = /\$\{?(?:[?_]|PIPESTATUS)/;
/** By convention, these hold a list of directories or of options, which is empty until it is set. */
const LIST = /(?:PATH|DIRS|PRELOAD|FLAGS|LIBS|OPTS|OPTIONS|ARGS)$/;

interface Use extends TextRange {
  readonly name: string;
  /** Whether the range is the whole expansion, and not only the name in it. */
  readonly isWhole: boolean;
}

/** @param isKnown Whether the workflow or Skein provides a variable, or may leave it unset. */
export function withCheckedVariables(script: string, isKnown: (name: string) => boolean): string {
  // The quotes in an expression are not shell syntax.
  const code = script.replaceAll(/\$\{\{[^]*?(?:\}\}|$)/g, ({ length }) => '.'.repeat(length));
  const handled = handledIn(scanShell(code));
  const uses = Array.from(code.matchAll(USE), useOf).filter(
    ({ name }) => !isKnown(name) && !handled.has(name) && !OF_THE_SHELL.test(name),
  );
  if (uses.length === 0) return script;
  const blanks = uses.map((use) => ({ ...use, text: '.'.repeat(use.end - use.start) }));
  const outline = scanShell(edited(code, blanks), new Map(uses.map((use) => [use.start, use.end])));
  if (!outline.isComplete) return script;
  const unexpanded = new Set(outline.unexpanded.map(({ start }) => start));
  const lineStarts = commandLineStarts(code, outline);
  const edits = new Map<string, Edit>();
  for (const { name, start, end, isWhole } of uses) {
    const quoting = outline.places.get(start)?.quoting ?? 'quoted-document';
    if (unexpanded.has(start) || quoting === 'quoted-document') continue;
    const check = `\${${name}?${REMEDY}}`;
    const from = code.lastIndexOf('\n', start) + 1;
    const [, indent = '', line = ''] = /^([ \t]*)(.*)/.exec(code.slice(from))!;
    chargePipeline(line.length, 'checking its variables');
    const around = { before: code.slice(from, start), after: code.slice(end, end + 2) };
    if (extendsList(name, around, quoting === 'double')) continue;
    const isCertain =
      quoting !== 'single' &&
      lineStarts.has(from + indent.length) &&
      !LAST_STATUS.test(line) &&
      !BRANCH.test(code.slice(from + indent.length, start)) &&
      line.split(')').length <= line.split('(').length;
    if (isCertain && (!isWhole || SUBSHELL.test(line)))
      edits.set(`${from} ${name}`, { start: from, end: from, text: `${indent}: "${check}"\n` });
    else if (isWhole) edits.set(`${start}`, { start, end, text: check });
  }
  return edited(script, [...edits.values()]);
}

function useOf({ 0: text, 1: bare, 2: braced, 3: inner, index }: RegExpExecArray): Use {
  const name = (bare ?? braced ?? inner)!;
  return { name, start: index, end: index + text.length, isWhole: inner === undefined };
}

/** Whether a use only adds to its own list, as in `PYTHONPATH=src:$PYTHONPATH pytest`. */
function extendsList(
  name: string,
  { before, after }: { readonly before: string; readonly after: string },
  isQuoted: boolean,
): boolean {
  const at = before.lastIndexOf(`${name}=`);
  if (!LIST.test(name) || at === -1 || /\w/.test(before.charAt(at - 1))) return false;
  const value = before.slice(at + name.length + 1);
  const isInValue = !/\s/.test(value) || (isQuoted && !value.includes('"', 1));
  const hasColon = /:"?$/.test(value) || /^"?:/.test(after);
  const hasSpace = isQuoted && (value.endsWith(' ') || after.startsWith(' '));
  return isInValue && (hasColon || hasSpace);
}

/** Returns the variables that a script tests or assigns, and so expects to be unset at times. */
function handledIn({ commands }: ShellOutline): Set<string> {
  const names = new Set<string>();
  for (const { program, launched, words } of commands) {
    const takesAssignments = /^(?:|declare|export|local|readonly|typeset)$/.test(program);
    for (const { text } of words) {
      const word = text.replaceAll('"', '');
      const [, assigned, value] = /^(\w+)\+?=(.*)/s.exec(word) ?? [];
      const isPassedOn = value === `$${assigned}` || value === `\${${assigned}}`;
      if (assigned !== undefined && takesAssignments && !isPassedOn) names.add(assigned);
      if (NAMES_VARIABLES.test(program)) names.add(word);
      const tested = /^x?\$\{?(\w+)(?:[^\w}][^}]*\}|\})?x?$/.exec(word)?.[1];
      if (tested !== undefined && TESTS.test(launched)) names.add(tested);
    }
  }
  return names;
}

/** Returns the offsets of the commands that continue no list, pipeline or array of an earlier line. */
function commandLineStarts(code: string, { commands }: ShellOutline): Set<number> {
  const starts = new Set<number>();
  const firsts = new Set(
    commands.flatMap(({ launched, words }) => (launched === ARRAY ? [] : words[0]!.start)),
  );
  let previousEnd = 0;
  const all = commands.flatMap(({ words }) => words).sort((a, b) => a.start - b.start);
  for (const { start, text } of all) {
    if (firsts.has(start) && !/&&|[|\\]/.test(code.slice(previousEnd, start))) starts.add(start);
    previousEnd = start + text.length;
  }
  return starts;
}

interface Edit extends TextRange {
  readonly text: string;
}

function edited(text: string, edits: readonly Edit[]): string {
  const sorted = edits.toSorted((a, b) => a.start - b.start || a.end - b.end);
  const parts = sorted.map((edit, at) => text.slice(sorted[at - 1]?.end, edit.start) + edit.text);
  return parts.join('') + text.slice(sorted.at(-1)?.end);
}
