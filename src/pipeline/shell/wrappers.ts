/** The programs that run another program, such as `env` and `timeout`. */

/**
 * The checks of pipeline files that look behind a wrapper. Each can refuse a file or change what it
 * compiles to, so adding one to a row affects files that a released version accepts.
 *
 * - `inner-shell`: the code of a shell behind the wrapper is scanned.
 * - `role`: the word after the wrapper and its options counts as the program.
 * - `missing-sources`: the word directly after the wrapper counts as the program.
 */
type Check = 'inner-shell' | 'role' | 'missing-sources';

interface Wrapper {
  /** The options that take a value, separated by spaces. */
  readonly valueOptions?: string;
  /** The options with which it starts no program from its arguments, or one in another directory. */
  readonly opaqueOptions?: string;
  /** The number of operands before the program, such as the duration of `timeout`. */
  readonly operands?: number;
  /** Set if its own arguments may name files. */
  readonly takesFiles?: true;
  /** Set if it starts programs only as part of an expression, and has work of its own. */
  readonly isStandalone?: true;
  /** Set if the program does not inherit the environment variables, and is found on another PATH. */
  readonly resetsEnvironment?: true;
  readonly checks?: readonly Check[];
}

const ALL_CHECKS: readonly Check[] = ['inner-shell', 'role', 'missing-sources'];

const WRAPPERS: ReadonlyMap<string, Wrapper> = new Map(
  Object.entries<Wrapper>({
    command: { opaqueOptions: '-v -V', checks: ALL_CHECKS },
    env: {
      valueOptions: '-u --unset',
      opaqueOptions: '-C --chdir -S --split-string',
      checks: ALL_CHECKS,
    },
    exec: { valueOptions: '-a', checks: ALL_CHECKS },
    find: { isStandalone: true, checks: ['inner-shell'] },
    flock: {
      valueOptions: '-E --conflict-exit-code -w --timeout --wait',
      opaqueOptions: '-c --command',
      operands: 1,
      takesFiles: true,
      checks: ['inner-shell'],
    },
    ionice: { valueOptions: '-c --class -n --classdata', opaqueOptions: '-p --pid -P -u' },
    nice: { valueOptions: '-n --adjustment', checks: ['inner-shell'] },
    nohup: { checks: ALL_CHECKS },
    setsid: { checks: ['inner-shell'] },
    stdbuf: { valueOptions: '-e --error -i --input -o --output', checks: ['inner-shell'] },
    sudo: {
      valueOptions: '-C --close-from -g --group -p --prompt -T --command-timeout -u --user',
      opaqueOptions: '-D --chdir -e --edit -h --host -i --login -l --list -R --chroot -s --shell',
      resetsEnvironment: true,
      checks: ['role', 'missing-sources'],
    },
    taskset: { opaqueOptions: '-p --pid', operands: 1 },
    time: { valueOptions: '-f --format -o --output', takesFiles: true, checks: ALL_CHECKS },
    timeout: { valueOptions: '-k --kill-after -s --signal', operands: 1, checks: ['inner-shell'] },
    xargs: {
      valueOptions:
        '-a --arg-file -d --delimiter -E -I -J -L -n --max-args -P --max-procs -s --max-chars',
      takesFiles: true,
      checks: ['inner-shell', 'role'],
    },
  }),
);

/** Returns the names of the wrappers for a check, as the source of a regular expression. */
export function wrapperPattern(check: Check): string {
  const rows = [...WRAPPERS].filter(([, { checks = [] }]) => checks.includes(check));
  return `(?:${rows.map(([name]) => name).join('|')})`;
}

/** A wrapper at the start of a command. */
export interface Wrapping extends Pick<Wrapper, 'takesFiles' | 'resetsEnvironment'> {
  /** The position of the program that it starts. */
  readonly programAt: number;
}

/** Returns undefined unless the first word is a wrapper, and a later one is its program. */
export function wrappingOf(words: readonly string[]): Wrapping | undefined {
  // A file in any other directory may be the user's own program of that name.
  const wrapper = WRAPPERS.get((words[0] ?? '').replace(/^(?:\/usr)?\/bin\//, ''));
  if (wrapper === undefined || wrapper.isStandalone === true) return undefined;
  let operands = wrapper.operands ?? 0;
  for (let at = 1; at < words.length; at++) {
    const word = words[at]!;
    if (word.startsWith('-')) {
      const option = optionIn(word, wrapper);
      if (option === 'opaque') return undefined;
      if (option === 'before-value') at++;
    } else if (operands > 0) operands--;
    else if (!/^\w+=/.test(word)) return { ...wrapper, programAt: at };
  }
  return undefined;
}

/** Classifies a word such as `--signal`, `--signal=KILL`, `-vs` or `-vsKILL`. */
function optionIn(word: string, wrapper: Wrapper): 'opaque' | 'before-value' | 'complete' {
  const isAmong = (options: string | undefined, name: string): boolean =>
    options?.split(' ').includes(name) === true;
  const names = word.startsWith('--')
    ? word.split('=', 1)
    : Array.from(word.slice(1), (letter) => `-${letter}`);
  for (const [at, name] of names.entries()) {
    if (isAmong(wrapper.opaqueOptions, name)) return 'opaque';
    if (isAmong(wrapper.valueOptions, name))
      return at === names.length - 1 && !word.includes('=') ? 'before-value' : 'complete';
  }
  return 'complete';
}
