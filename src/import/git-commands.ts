/** Recognises the git commands with which a job gets more than its own commit. */

const FETCH = /(?<![\w./-])git\s+fetch\b[^\n;&|]{0,200}/g;
/** Matches the arguments that ask for earlier commits, or for the default or the target branch. */
const HISTORY =
  /--(?:unshallow|deepen|all)\b|\b(?:main|master)\b|base_ref|(?:default|target)_branch/i;

export function fetchesHistory(scripts: string): boolean {
  return (scripts.match(FETCH) ?? []).some((command) => HISTORY.test(command));
}
