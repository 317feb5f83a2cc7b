/**
 * Inserts the default command `up` if the arguments name no command, except for `--help` and
 * `--version`.
 */
export function withDefaultCommand(argv: readonly string[]): readonly string[] {
  const [first] = argv;
  const isAlone = first === '--help' || first === '-h' || first === '--version' || first === '-V';
  return first === undefined || (first.startsWith('-') && !isAlone) ? ['up', ...argv] : argv;
}
