/** Reads the stored form of a command that has its own `shell` or interpreter. */

/** Matches the output of `asScriptFile`. The groups are the delimiter and the script. */
const SCRIPT_FILE =
  /set -- "\$\{SKEIN_OUTPUT%\/\*\}\/script(?:\.ps1)?"\ncat > "\$1" <<'(SKEIN_SCRIPT_*)'\n(.*)\n\1\nchmod 700 "\$1"\nexec [^\n]*$/s;

/** Replaces the code that writes and runs a script file with the script itself. */
export function withoutScriptFile(command: string): string {
  return command.replace(SCRIPT_FILE, '$2');
}
