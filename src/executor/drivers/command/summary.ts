/** Collects the Markdown that a command or its steps have written to SKEIN_SUMMARY. */
import { SUMMARY_BYTES_MAX } from '../../shared/limits.ts';
import type { SecretMask } from '../../shared/secret-mask.ts';
import { readModuleFile } from '../../workdir/output-file.ts';
import { decodeBytes } from '../../../pipeline/text/decode-text.ts';

export interface SummaryFile {
  readonly path: string;
  /** The number of the step that the file belongs to, counted from 1. */
  readonly step?: number;
}

/**
 * Joins the files and masks their secrets. A file that is unreadable or does not fit is replaced
 * with a notice. As on GitHub, that does not fail the module.
 * @returns The text, which is '' if there is no summary, and the notices in it.
 */
export function readSummary(
  files: readonly SummaryFile[],
  mask: SecretMask | undefined,
): { readonly text: string; readonly problems: readonly string[] } {
  const parts: string[] = [];
  const problems: string[] = [];
  let bytes = 0;
  for (const { path, step } of files) {
    const read = readPart(path);
    if (read.ok && bytes + read.bytes.length <= SUMMARY_BYTES_MAX) {
      bytes += read.bytes.length;
      const { text } = read;
      if (/\S/.test(text)) parts.push(text.endsWith('\n') ? text : `${text}\n`);
      continue;
    }
    const why = read.ok
      ? `with the earlier steps it takes ${bytes + read.bytes.length} bytes; the limit is ${SUMMARY_BYTES_MAX}`
      : read.message;
    const problem = `the summary${step === undefined ? '' : ` of step ${step}`} was dropped, because ${why}`;
    problems.push(problem);
    parts.push(`> **Warning:** ${problem}\n`);
  }
  const text = parts.join('\n');
  if (mask === undefined || text === '') return { text, problems };
  const stream = mask.stream();
  const masked = Buffer.concat([stream.write(Buffer.from(text)), stream.end()]);
  return { text: masked.toString(), problems };
}

type Part =
  | { readonly ok: true; readonly bytes: Uint8Array; readonly text: string }
  | { readonly ok: false; readonly message: string };

function readPart(path: string): Part {
  const read = readModuleFile(path, 'its file', SUMMARY_BYTES_MAX);
  if (!read.ok) return read;
  const decoded = decodeBytes(read.bytes);
  if ('fault' in decoded) return { ok: false, message: `its file ${decoded.fault}` };
  return { ok: true, bytes: read.bytes, text: decoded.text };
}
