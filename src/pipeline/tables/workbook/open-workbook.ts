/**
 * Parses a workbook. The parser would unpack any amount of data, so it gets an uncompressed copy
 * of the archive that is within the limits.
 */
import { convertBinary, type Workbook } from '@borgar/xlsx-convert';
import { unzipSync, zipSync, type Unzipped } from 'fflate';
import { grouped } from '../../../core/text/count.ts';
import { sizeText } from '../../../core/text/size.ts';
import { TableProblem } from '../read/table.ts';
import { WORKBOOK_BYTES_MAX, WORKBOOK_PARTS_MAX } from './limits.ts';

const WORKBOOK_PART = /(?:^|\/)workbook\d*\.xml$/i;

/** Excel shows these built-in formats in the order of the reader's country, which no file records. */
const ISO_FORMATS =
  '<numFmt numFmtId="14" formatCode="yyyy-mm-dd"/><numFmt numFmtId="22" formatCode="yyyy-mm-dd hh:mm"/>';

/** Changes to the XML, without which the parser would give wrong or ambiguous dates. */
const DATE_CORRECTIONS: readonly { part: RegExp; find: RegExp; put: string }[] = [
  // LibreOffice writes this flag as a word, but the parser knows only the digit.
  { part: WORKBOOK_PART, find: /\bdate1904=["']true["']/, put: 'date1904="1"' },
  // The parser would move a date without a time, or one in UTC, to the local time zone.
  {
    part: /worksheets\//,
    find: /(\st="d"[^<]{0,99}(?:<f[^<]*(?:<\/f>)?)?<v>[\d-]{10})</g,
    put: '$1T00:00:00<',
  },
  {
    part: /worksheets\//,
    find: /(\st="d"[^<]{0,99}(?:<f[^<]*(?:<\/f>)?)?<v>[\dT:.-]+)Z</g,
    put: '$1<',
  },
  {
    part: /styles\.xml$/,
    find: /<(?:\w+:)?styleSheet\b[^<>]*(?<!\/)>/,
    put: `$&<numFmts>${ISO_FORMATS}</numFmts>`,
  },
];

export async function openWorkbook(bytes: Uint8Array): Promise<Workbook> {
  const parts = unpackXml(bytes);
  const names = Object.keys(parts);
  if (!names.some((name) => WORKBOOK_PART.test(name)))
    throw new TableProblem(
      'is a zip archive or a workbook such as .ods, .xlsb or .numbers; save the sheet as .xlsx or "CSV UTF-8"',
    );
  for (const { part, find, put } of DATE_CORRECTIONS)
    for (const name of names.filter((each) => part.test(each)))
      parts[name] = Buffer.from(new TextDecoder().decode(parts[name]).replace(find, put));
  const archive = zipSync(parts, { level: 0 });
  return convertBinary(archive.buffer, 'table.xlsx', { cellFormulas: true, skipMerged: false });
}

/** No part grows beyond the size that the archive states, because fflate allocates only that. */
function unpackXml(bytes: Uint8Array): Unzipped {
  let count = 0;
  let totalBytes = 0;
  return unzipSync(bytes, {
    filter({ name, size, originalSize }) {
      count += 1;
      if (count > WORKBOOK_PARTS_MAX)
        throw new TableProblem(`is an archive of more than ${grouped(WORKBOOK_PARTS_MAX)} files`);
      if (!/\.(?:xml|rels)$/i.test(name)) return false;
      totalBytes += Math.max(size, originalSize);
      if (totalBytes > WORKBOOK_BYTES_MAX)
        throw new TableProblem(
          `is larger than ${sizeText(WORKBOOK_BYTES_MAX)} when unpacked; save the sheet as "CSV UTF-8"`,
        );
      return true;
    },
  });
}
