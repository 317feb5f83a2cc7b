/** Recognises the paths in which a command keeps track of its own progress. */
import type { Call, PathPurpose } from './findings.ts';

const STATE_OPTION =
  /^--?(?:checkpoint|ckpt|resume|state)(?:[-_]?(?:file|path|dir|from(?:[-_]checkpoint)?))?$/;
/** With one of these, `touch` dates a file that something else has written, as in `touch -r {} OUT`. */
const DATING_OPTION = /^-(?:[a-z]*[cdrt]|-(?:date|no-create|reference))/;
const FLOCK_VALUE_OPTION = /^(?:-[a-z]*[Ew]|--(?:conflict-exit-code|timeout|wait))$/;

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
  return stateValues(args).includes(value) ? 'state' : undefined;
}

/** Returns the position of the file or descriptor among the arguments of `flock`. */
export function lockPosition(args: readonly string[]): number {
  return args.findIndex(
    (arg, at) => !arg.startsWith('-') && !FLOCK_VALUE_OPTION.test(args[at - 1] ?? ''),
  );
}

/** Whether the redirection whose file begins at `start` only opens a lock, as in `flock 9 … 9>FILE`. */
export function opensLock(script: string, start: number, calls: readonly Call[]): boolean {
  const descriptor = /\b([3-9]|\d{2,})(?:>>?|<>?)\s*$/.exec(script.slice(0, start))?.[1];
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
