/** What the command line reads: standard input whole, and bytes as text. */
import { SkeinError, type ErrorCode } from '../errors.ts';
import { decodeText } from '../pipeline/text/decode-text.ts';
import type { CliIo } from './io.ts';

/** Standard input, `-` in place of a file. */
export async function readAll(stdin: CliIo['stdin']): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  for await (const chunk of stdin) chunks.push(Buffer.from(chunk));
  return Buffer.concat(chunks);
}

/** @param file as messages name it. @throws SkeinError when it is no text */
export function textOf(
  bytes: Uint8Array,
  file: string,
  code: ErrorCode = 'PIPELINE_INVALID',
): string {
  const decoded = decodeText(bytes);
  if ('text' in decoded) return decoded.text;
  throw new SkeinError(code, `${file}: the file ${decoded.fault}`, { file });
}
