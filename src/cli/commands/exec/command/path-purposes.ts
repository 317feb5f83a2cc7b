/** Recognises the paths in which a command keeps track of its own progress. */
import type { Call, Mention, PathPurpose, Word } from './findings.ts';

const STATE_OPTION =
  /^--?(?:checkpoint|ckpt|resume|state)(?:[-_]?(?:file|path|dir|from(?:[-_]checkpoint)?))?$/;
/** With one of these, `touch` dates a file that something else has written, as in `touch -r {} OUT`. */
const DATING_OPTION = /^-(?:[a-z]*[cdrt]|-(?:date|no-create|reference))/;
/** Matches a script up to an operand of `[[ … ]]`, unless that is inside a command substitution. */
const IN_CONDITION = /(?:^|[\s;&|(])\[\[\s(?:(?!\]\]|\$\(|`)[^])*$/;
/** Matches a script up to the file of `: > FILE`, which creates it as `touch` does. */
const EMPTY_OUTPUT = /(?:^|[;&|(\n]|\{\s|\b(?:then|else|do)\s)\s*(?::|true)\s*>>?\s*$/;
const FLOCK_VALUE_OPTION = /^(?:-[a-z]*[Ew]|--(?:conflict-exit-code|timeout|wait))$/;
/** These match a script in which `FILE` stands for the tested path, from its test on. */
const PREPARATIONS = [
  /^-[de] FILE(?: \]\]?)? \|\| mkdir(?: -\w+)* FILE ?(?:$|[;\n]|&&)/,
  /^! -[de] FILE(?: \]\]?)? && mkdir(?: -\w+)* FILE ?[;\n]/,
  /^! -[de] FILE(?: \]\]?)? ?[;\n]\s*then\s+mkdir(?: -\w+)* FILE ?[;\n]\s*fi\b/,
  /^-[def] FILE(?: \]\]?)? && rm(?: -\w+)* FILE ?[;\n]/,
  /^-[def] FILE(?: \]\]?)? ?[;\n]\s*then\s+rm(?: -\w+)* FILE ?[;\n]\s*fi\b/,
];

/** @param program It is '' unless it is the standard program of that name. */
export function purposeOfArgument(
  program: string,
  args: readonly string[],
  position: number,
): PathPurpose | undefined {
  if (/^(?:test|\[\[?)$/.test(program)) return 'test';
  if (program === 'touch' && !args.some((arg) => DATING_OPTION.test(arg))) return 'marker';
  if (program === 'flock' && position === lockPosition(args)) return 'marker';
  // The program may get the same file twice, as in `--out model.pt --resume model.pt`.
  const value = args[position]!.replace(/^[\w-]+=/, '');
  const states = stateValues(args);
  if (states.length === 0) return undefined;
  return states.includes(value) ? 'state' : 'continued';
}

/** Returns the position of the file or descriptor among the arguments of `flock`. */
export function lockPosition(args: readonly string[]): number {
  return args.findIndex(
    (arg, at) => !arg.startsWith('-') && !FLOCK_VALUE_OPTION.test(args[at - 1] ?? ''),
  );
}

/** Returns the purpose that a path has because of the text around its command. */
export function purposeInScript(
  script: string,
  { word, program }: Mention,
  calls: readonly Call[],
): PathPurpose | undefined {
  if (word.inScript === undefined) return undefined;
  const before = script.slice(0, word.inScript.start);
  // `&&` and `||` divide a condition into what look like several commands.
  if (IN_CONDITION.test(before)) return 'test';
  if (program !== '') return undefined;
  if (EMPTY_OUTPUT.test(before) || opensLock(script, before, calls)) return 'marker';
  const isAppended = />>\s*$/.test(before);
  return isAppended && calls.some(({ args }) => stateValues(args).length > 0)
    ? 'continued'
    : undefined;
}

/** Whether a test only guards the creation or removal of its path, as `[ -d out ] || mkdir out` does. */
export function isPreparatoryTest(script: string, { inScript }: Word): boolean {
  if (inScript === undefined) return false;
  const test = /(?:! )?-[def] $/.exec(script.slice(0, inScript.start))?.[0];
  if (test === undefined) return false;
  const rest = script.slice(inScript.start + inScript.text.length);
  const text = `${test}FILE${rest.replace(` ${inScript.text}`, ' FILE')}`;
  return PREPARATIONS.some((pattern) => pattern.test(text));
}

/** Whether the redirection at the end of `before` only opens a lock, as in `flock 9 … 9>FILE`. */
function opensLock(script: string, before: string, calls: readonly Call[]): boolean {
  const descriptor = /\b([3-9]|\d{2,})(?:>>?|<>?)\s*$/.exec(before)?.[1];
  if (descriptor === undefined || script.includes(`>&${descriptor}`)) return false;
  return calls.some(
    ({ program, args }) => program === 'flock' && args[lockPosition(args)] === descriptor,
  );
}

function stateValues(args: readonly string[]): string[] {
  return args.flatMap((arg, at) => {
    const [, option = arg, value = args[at + 1]] = /^([\w-]+)=(.*)$/s.exec(arg) ?? [];
    return STATE_OPTION.test(option) && value !== undefined ? value : [];
  });
}
