/**
 * Recognises the arguments that a standard program certainly opens as files, and neither prints nor
 * stores. `wc` and `ls` print their operands, and `tar` and `ln -s` store them, so they are not here.
 */
import type { Access } from './findings.ts';
import type { PathUse } from './path-uses.ts';

interface Usage {
  /** Matches the options without a value that keep the promise above. */
  readonly flags: RegExp;
  /** Matches the options whose value is a file. */
  readonly fileOptions?: RegExp;
  /** Matches the options whose value is something else. */
  readonly textOptions?: RegExp;
  /** Set if the operands may be patterns, or may be printed. */
  readonly hasOtherOperands?: true;
}

const NONE = /^$/;
const TARGET = /^(?:-t|--target-directory)$/;

const USAGES: ReadonlyMap<string, Usage> = new Map(
  Object.entries<Usage>({
    cat: { flags: /^-[AbeEnstTuv]+$/ },
    cd: { flags: /^-[LP]$/ },
    comm: { flags: /^-[123]+$/ },
    cp: { flags: /^-[adfHLnpPrRTu]+$|^--(?:archive|force|recursive)$/, fileOptions: TARGET },
    cut: { flags: /^-(?:s|[bcdf].+)$/s, textOptions: /^-[bcdf]$/ },
    grep: { flags: /^-[cEFhilnoqrvwx]+$/, fileOptions: /^(?:-f|--file)$/, hasOtherOperands: true },
    mkdir: { flags: /^(?:-p|--parents)$/, textOptions: /^(?:-m|--mode)$/ },
    mv: { flags: /^-[fnTu]+$/, fileOptions: TARGET },
    rm: { flags: /^-[dfrR]+$/ },
    rmdir: { flags: NONE },
    sort: {
      flags: /^-(?:[bdfghiMnrRsuVz]+|[kt].+)$/s,
      fileOptions: /^(?:-o|--output)$/,
      textOptions: /^-[kt]$/,
    },
    tee: { flags: /^(?:-a|--append)$/ },
    touch: { flags: /^-[acm]+$/, fileOptions: /^-r$/, textOptions: /^-[dt]$/ },
    uniq: { flags: /^-[cdiu]+$/, textOptions: /^-[fsw]$/ },
  }),
);

/** Returns the positions of the arguments that are such a file, or `--option=FILE`. */
export function fileArguments(program: string, args: readonly string[]): ReadonlySet<number> {
  const positions = (isFile: (at: number) => boolean) => new Set([...args.keys()].filter(isFile));
  if (program === 'dd') return positions((at) => /^[io]f=/.test(args[at]!));
  if (/^(?:test|\[\[?)$/.test(program))
    return positions((at) => /^-[defrswx]$/.test(args[at - 1] ?? ''));
  const usage = USAGES.get(program);
  return new Set(usage && filesByUsage(usage, args));
}

/**
 * Returns what a standard program does with one of its `fileArguments`.
 * @param fileCount The number of those arguments.
 */
export function accessOfFile(
  program: string,
  args: readonly string[],
  use: PathUse,
  fileCount: number,
): Access | undefined {
  if (/^(?:test|\[\[?)$/.test(program)) return 'test';
  if (/^(?:cd|mkdir|rm|rmdir)$/.test(program)) return undefined;
  const keepsContent =
    use === 'append' ||
    program === 'touch' ||
    (program === 'tee' && args.some((arg) => /^(?:-a|--append)$/.test(arg))) ||
    (program === 'dd' && use === 'write' && args.some((arg) => /notrunc|^seek=/.test(arg)));
  if (keepsContent) return 'extend';
  const isResult = use === 'write' || (program === 'uniq' && use === 'last' && fileCount > 1);
  return isResult ? 'replace' : 'read';
}

/** One unknown option may change the meaning of every argument, so there are then none. */
function filesByUsage(usage: Usage, args: readonly string[]): number[] {
  const { flags, fileOptions = NONE, textOptions = NONE, hasOtherOperands } = usage;
  const files: number[] = [];
  let hasOptions = true;
  for (let at = 0; at < args.length; at++) {
    const arg = args[at]!;
    const [name = ''] = arg.split('=', 1);
    if (!hasOptions || !/^-./s.test(arg)) {
      // `name=value` is an ordinary file here, but the reader of arguments takes it for an option.
      if (hasOtherOperands !== true && !/^[\w-]+=/.test(arg)) files.push(at);
    } else if (arg === '--') hasOptions = false;
    else if (fileOptions.test(name)) files.push(name === arg ? ++at : at);
    else if (textOptions.test(arg)) at++;
    else if (!flags.test(arg)) return [];
  }
  return files;
}
