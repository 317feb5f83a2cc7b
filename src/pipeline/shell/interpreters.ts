/** The programs that run a script. */

const SHELLS = ['ash', 'bash', 'dash', 'ksh', 'mksh', 'sh', 'zsh'];
const OTHERS = 'bun deno fish julia lua node nodejs perl php pwsh pypy python Rscript ruby tclsh';

/**
 * The interpreters that each check passes over. A check can refuse a file, so removing a name here
 * refuses files that a released version accepts.
 */
const EXEMPT = {
  'missing-sources': ['ash', 'bun', 'deno', 'mksh', 'nodejs', 'pypy'],
  'github-code': ['ash', 'bun', 'deno', 'fish', 'julia', 'lua', 'mksh', 'nodejs', 'pypy', 'tclsh'],
  'argo-code': ['fish', 'mksh', 'tclsh'],
  'exec-script': ['mksh', ...OTHERS.split(' ')],
};

/** The names of the POSIX-style shells, as the source of a regular expression. */
export const SHELL_PATTERN = `(?:${SHELLS.join('|')})`;

/** Returns the names of the interpreters for a check, as the source of a regular expression. */
export function interpreterPattern(check: keyof typeof EXEMPT): string {
  const names = [...SHELLS, ...OTHERS.split(' ')].filter((name) => !EXEMPT[check].includes(name));
  return `(?:${names.join('|').replace('python', String.raw`python[\d.]{0,16}`)})`;
}

/** Returns a program without its directory. */
export function programName(program: string): string {
  return program.slice(program.lastIndexOf('/') + 1);
}

/** Whether a program, with or without its directory, is a POSIX-style shell. */
export function isShell(program: string): boolean {
  return SHELLS.includes(programName(program));
}
