/**
 * Prints errors with their location and a hint. They always go to stderr, so that stdout can be
 * piped.
 */
import { hintOf } from '../error-hints.ts';
import { isSkeinError, SkeinError, withSystemErrorNames } from '../errors.ts';
import { withExecutableName } from '../io/program-name.ts';
import { painter } from './output/format.ts';
import { hasColour, line, type CliIo } from './io.ts';

const PROBLEMS_SHOWN_MAX = 20;

/** Points to the help of a command, such as `skein runs list`. */
export function helpHint(command: string): string {
  return `Run \`${command} --help\` for its options and examples.`;
}

/** @param command The command that failed, whose own help replaces the general one. */
export function printError(io: CliIo, error: unknown, command?: string): void {
  const paint = painter(hasColour(io, io.stderr));
  if (!isSkeinError(error)) {
    const stack = error instanceof Error ? (error.stack ?? error.message) : String(error);
    line(
      io.stderr,
      `${paint('red', 'error')}: this is a bug in Skein: ${withSystemErrorNames(stack)}`,
    );
    return;
  }
  line(io.stderr, `${paint('red', 'error')} ${error.code}: ${error.message}`);
  const places = placesOf(error);
  for (const place of places) line(io.stderr, `  ${place}`);
  const given = typeof error.data['hint'] === 'string' ? error.data['hint'] : hintOf(error.code);
  // The message of an invalid pipeline already shows each problem with its remedy.
  if (given === hintOf('PIPELINE_INVALID')) return;
  const isGeneral = command !== undefined && given === hintOf('OPTION_INVALID');
  const hint = isGeneral ? helpHint(command) : given;
  // The API description explains only the fields of a request, not a refused command.
  if (hint === hintOf('REQUEST_INVALID') && places.length === 0) return;
  if (hint !== '') line(io.stderr, `${paint('dim', 'hint')}: ${withExecutableName(hint)}`);
}

/**
 * Lists the invalid fields of a request by JSON path. Problems in a pipeline file are already in
 * the message, with their line numbers.
 */
function placesOf(error: SkeinError): string[] {
  const { problems } = error.data;
  if (!Array.isArray(problems) || error.code !== 'REQUEST_INVALID') return [];
  return problems
    .slice(0, PROBLEMS_SHOWN_MAX)
    .map(
      (problem: { path?: unknown; message?: unknown }) =>
        `${String(problem.path)}: ${String(problem.message)}`,
    );
}
