/** Reads standard input and decodes text files for the command line. */
import { SkeinError, type ErrorCode } from '../errors.ts';
import { decodeText } from '../pipeline/text/decode-text.ts';
import type { CliIo } from './io.ts';

/** Reads all of standard input, for `-` in place of a file name. */
export async function readAll(stdin: CliIo['stdin']): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  for await (const chunk of stdin) chunks.push(Buffer.from(chunk));
  return Buffer.concat(chunks);
}

/**
 * Decodes a text file.
 * @param file The file's name in error messages.
 * @throws SkeinError if the bytes are not text
 */
export function textOf(
  bytes: Uint8Array,
  file: string,
  code: ErrorCode = 'PIPELINE_INVALID',
): string {
  const decoded = decodeText(bytes);
  if ('text' in decoded) return decoded.text;
  throw new SkeinError(code, `${file}: the file ${decoded.fault}`, { file });
}
