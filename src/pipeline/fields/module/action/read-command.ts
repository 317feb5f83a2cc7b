/** Reads the `run` of a module or a step. */
import { COMMAND_BYTES_MAX } from '../../../limits.ts';
import { bytesOf, type Fields } from '../../../text/map-reader.ts';

/** Returns the command, or undefined if there is none or it is invalid. */
export function readCommand(fields: Fields): string | undefined {
  const command = fields.text('run');
  const node = fields.get('run');
  if (node === undefined || command === undefined) return undefined;
  if (command.trim() === '')
    return fields.wrong(node, 'run', 'is empty', { allowed: 'a shell command' });
  if (command.includes('\0') || !command.isWellFormed())
    return fields.wrong(node, 'run', 'contains a NUL character or an unpaired surrogate');
  const bytes = bytesOf(command);
  if (bytes > COMMAND_BYTES_MAX)
    return fields.wrong(node, 'run', `is ${bytes} bytes`, {
      allowed: `at most ${COMMAND_BYTES_MAX} bytes`,
      hint: 'move the command to a script file',
    });
  return withPlainLineEnds(command);
}

/** Removes the `\r` of Windows line endings, which the shell would treat as part of the last word. */
function withPlainLineEnds(command: string): string {
  if (!command.includes('\r')) return command;
  // Ignore carriage returns inside quotes, where they may be intended, as in `printf 'GET /
  // HTTP/1.0\r\n'`.
  const outside = command.replaceAll(/'[^']*'|"[^"\\]*(?:\\[^][^"\\]*)*"|\\[^\r]/g, '');
  return /\r(?:\n|$)/.test(outside) ? command.replaceAll(/\r(?=\n|$)/g, '') : command;
}
