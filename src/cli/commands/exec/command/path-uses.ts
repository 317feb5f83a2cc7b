/** Guesses what a program does with a path, from the conventions of common programs. */

/**
 * - `program`: it is run.
 * - `enter`: it becomes the working directory.
 * - `write`: it is a result or receives results, and the program may look at what is there.
 * - `overwrite`, `append`: it is the target of `>` or `>>`.
 * - `create`, `remove`: it is given to `mkdir`, or is deleted or moved away.
 * - `text`: it is not opened.
 * - `last`: it is the last of several arguments, which is often the result.
 */
export type PathUse =
  | 'program'
  | 'enter'
  | 'read'
  | 'write'
  | 'overwrite'
  | 'append'
  | 'create'
  | 'remove'
  | 'text'
  | 'last'
  | 'unknown';

/** The programs that treat all their arguments alike. */
const PROGRAMS: readonly (readonly [PathUse, RegExp])[] = [
  ['text', /^(?:basename|case|dirname|echo|exit|expr|printenv|printf|read|seq|sleep|tr)$/],
  ['text', /^(?:command|hash|type|which)$/],
  ['read', /^(?:\[\[?|[gm]?awk|z?cat|cmp|comm|cut|df|diff|du|file|find|[efz]?grep|head|join|jq)$/],
  ['read', /^(?:ls|paste|readlink|rg|sed|stat|\w*sum|tail|test|tree|wc)$/],
  ['write', /^(?:tee|touch|truncate)$/],
  ['create', /^mkdir$/],
  ['remove', /^(?:rm|rmdir|unlink)$/],
  ['enter', /^(?:cd|pushd)$/],
];

/** Most programs name their result with one of these. */
const RESULT_OPTION = /^(?:-[oO]|of|--?(?:out|dest|target|save)[\w-]*|-sOutputFile)$/;
const OWN_RESULT_OPTIONS: ReadonlyMap<string, RegExp> = new Map([
  ['cp', /^-t$/],
  ['mv', /^-t$/],
  ['install', /^-t$/],
  ['magick', /^-path$/],
  ['mogrify', /^-path$/],
  ['unzip', /^-[a-z]*d$/],
  ['wget', /^-(?:O|P|-directory-prefix)$/],
]);
const COPIERS = /^(?:cp|install|ln|mv|rsync)$/;
/** These read the working directory if it is named, and the first ones also if nothing is. */
const LISTERS = /^(?:du|find|ls|tree)$/;
const WALKERS = /^(?:cp|grep|rg|rsync|tar|zip)$/;

/** @param option The argument before the path, or what precedes it in its own, as in `of=PATH`. */
export function useOfArgument(
  program: string,
  args: readonly string[],
  position: number,
  option: string,
): PathUse {
  if (program === 'sed' && position === args.length - 1 && args.some((arg) => arg.startsWith('-i')))
    return 'write';
  if (isComparedAsText(program, args, position)) return 'text';
  if (program === 'tee' && /^(?:-a|--append)$/.test(args[0]!)) return 'append';
  const common = PROGRAMS.find(([, names]) => names.test(program));
  if (common !== undefined) return common[0];
  const resultOption = OWN_RESULT_OPTIONS.get(program) ?? RESULT_OPTION;
  if (resultOption.test(option) || option === '--target-directory') return 'write';
  if (program === 'tar') return useInTar(args, option);
  if (program === 'zip')
    return position === args.findIndex((arg) => !arg.startsWith('-')) ? 'write' : 'read';
  const isLast = position > 0 && position === args.length - 1;
  if (COPIERS.test(program)) {
    if (isLast && !args.some((arg) => /^-(?:t$|-target)/.test(arg))) return 'write';
    return program === 'mv' ? 'remove' : 'read';
  }
  if (/^(?:-i|if|--in(?:put)?)$/.test(option)) return 'read';
  return isLast ? 'last' : 'unknown';
}

/** Whether a program may write a file that its arguments do not name, as `gzip` and `make` do. */
export function mayWriteUnnamed(program: string): boolean {
  if (/^(?:[gm]?awk|find|sed)$/.test(program)) return true;
  if (/^(?:[:}]|dd|done|esac|export|false|fi|for|set|sort|true|uniq)$/.test(program)) return false;
  return !PROGRAMS.some(([, names]) => names.test(program));
}

function useInTar(args: readonly string[], option: string): PathUse {
  const hasMode = (mode: RegExp): boolean =>
    args.some((arg, at) => mode.test(at === 0 ? arg.replace(/^\b/, '-') : arg));
  if (/^(?:-C|--directory)$/.test(option)) return hasMode(/^-(?:\w*x|-extract)/) ? 'write' : 'read';
  return /^(?:-?\w*f|--file)$/.test(option) && hasMode(/^-(?:\w*c|-create)/) ? 'write' : 'read';
}

/** Returns the copies that a command such as `cp -n {} out` looks for in its destination. */
export function comparedCopies(program: string, args: readonly string[]): string[] {
  const compares = /^-(?:[a-zA-Z]*[nu]|-no-clobber|-update|-(?:ignore-)?existing)/;
  if (!/^(?:cp|mv|rsync)$/.test(program) || !args.some((arg) => compares.test(arg))) return [];
  const paths = args.filter((arg) => !arg.startsWith('-'));
  const destination = args.includes('-t') ? paths.shift() : paths.pop();
  return paths.map((source) => {
    const name = source
      .split(/\/(?![./]?\})/)
      .at(-1)!
      .replace(/\{(\.?)\}/, '{/$1}');
    return `${destination!.replace(/\/$/, '')}/${name}`;
  });
}

/** `.` means other things too, as in `jq .`, so only known programs count. */
export function readsWorkingDirectory(program: string, args: readonly string[]): boolean {
  if (args.some((arg) => /^(?:--version|--help|-C)$/.test(arg))) return false;
  if (program === 'make') return true;
  if (LISTERS.test(program) && args.every((arg) => arg.startsWith('-'))) return true;
  const sources = COPIERS.test(program) ? args.slice(0, -1) : args;
  const walks = program !== 'grep' || args.some((arg) => /^-(?:\w*[rR]|-recursive)/.test(arg));
  return (
    walks &&
    (LISTERS.test(program) || WALKERS.test(program)) &&
    sources.some((arg) => /^\.\/?$/.test(arg))
  );
}

/** Whether an argument is one side of a comparison such as `[ {} != a.txt ]`. */
function isComparedAsText(program: string, args: readonly string[], position: number): boolean {
  const neighbours = [args[position - 1], args[position + 1]];
  return /^(?:test|\[\[?)$/.test(program) && neighbours.some((arg) => /^[!=]?=$/.test(arg ?? ''));
}
