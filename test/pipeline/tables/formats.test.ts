/** Goal: a sheet gives the same rows in each format. fixtures/save.sh saves them with LibreOffice. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';
import { strFromU8, strToU8, unzipSync, zipSync } from 'fflate';
import { readTableFile } from '../../../src/pipeline/tables/read/read-table.ts';
import type { TableRequest } from '../../../src/pipeline/tables/read/table.ts';
import { WORKBOOK_BYTES_MAX } from '../../../src/pipeline/tables/workbook/limits.ts';
import { openWorkbook } from '../../../src/pipeline/tables/workbook/open-workbook.ts';
import { sheetText } from '../../../src/pipeline/tables/workbook/sheet-text.ts';

// West of Greenwich, a date that is mistaken for midnight in UTC falls on the day before.
process.env['TZ'] = 'America/Los_Angeles';

const NUMBER = { type: 'number', required: true } as const;
const REQUEST: TableRequest = {
  fileName: 'samples',
  columns: { depth: NUMBER, price: NUMBER },
  used: ['sample'],
};
const SECOND_SHEET = 'xl/worksheets/sheet2.xml';

function fixture(extension: string): Buffer {
  return readFileSync(new URL(`fixtures/samples.${extension}`, import.meta.url));
}

/** Returns the workbook with a row of cells in its sheet "Empty". Style 0 gets the given format. */
function withCells(cells: string, formatId = 0): Uint8Array {
  const parts = unzipSync(fixture('xlsx'));
  const styles = strFromU8(parts['xl/styles.xml']!);
  return zipSync(
    {
      ...parts,
      'xl/styles.xml': strToU8(styles.replace(/(<cellXfs.*?numFmtId=)"\d+"/, `$1"${formatId}"`)),
      [SECOND_SHEET]: strToU8(
        `<worksheet><sheetData><row r="1">${cells}</row></sheetData></worksheet>`,
      ),
    },
    { level: 1 },
  );
}

async function textOf(bytes: Uint8Array, sheet = 'empty'): Promise<string> {
  return sheetText(await openWorkbook(bytes), { ...REQUEST, sheet }).text;
}

test('reads the same rows from UTF-8, Windows-1252 and .xlsx', async () => {
  const { rows } = await readTableFile(fixture('utf-8.csv'), REQUEST);
  assert.equal(rows.length, 3);
  assert.deepEqual(rows[0]!.cells, {
    sample: '007',
    code: '0042',
    note: '5 µl, “Müller” €',
    day: '2024-02-29',
    moment: '05.03.2024 14:30',
    include: 'TRUE',
    depth: 12.5,
    price: 1234.5,
    share: '12.5%',
    formula: '0.3',
    barcode: '123456789012345',
  });
  const western = await readTableFile(fixture('windows-1252.csv'), {
    ...REQUEST,
    encoding: 'windows-1252',
  });
  assert.deepEqual(western.rows, rows);
  const marked = Buffer.from(`\ufeff${fixture('utf-8.csv').toString()}`, 'utf16le');
  assert.deepEqual(
    (await readTableFile(marked, { ...REQUEST, encoding: 'windows-1252' })).rows,
    rows,
  );
  const workbook = await readTableFile(fixture('xlsx'), REQUEST);
  assert.deepEqual(workbook.rows, rows);
  assert.match(workbook.warnings.join(), /shows 3.14159 as `3.14` in cell H5/);
});

test('refuses a legacy encoding unless it is declared', async () => {
  const joined = Buffer.concat([fixture('utf-8.csv'), fixture('windows-1252.csv')]);
  const cyrillic = Buffer.from('sample\n\xef\xf0\xee\xe1\xe0', 'latin1');
  const macRoman = Buffer.from('sample\ngar\x8don', 'latin1');
  for (const bytes of [fixture('windows-1252.csv'), joined, cyrillic, macRoman])
    await assert.rejects(readTableFile(bytes, REQUEST), /not UTF-8 text \(see line \d.*`encoding`/);
  const table = await readTableFile(cyrillic, {
    ...REQUEST,
    columns: {},
    encoding: 'windows-1251',
  });
  assert.deepEqual([table.rows[0]!.cells, table.warnings], [{ sample: 'проба' }, []]);
});

test('reads dates however the workbook stores them', async () => {
  assert.equal(
    await textOf(fixture('1904.xlsx'), 'Samples'),
    await textOf(fixture('xlsx'), 'Samples'),
  );
  const cells =
    '<c r="A1"><v>45356</v></c><c r="B1" t="d"><v>2024-03-05</v></c><c r="C1" t="d"><v>2024-03-05T01:00:00Z</v></c>';
  assert.equal(await textOf(withCells(cells, 14)), '2024-03-05,2024-03-05,2024-03-05');
});

test('reads the only visible sheet with the required columns', async () => {
  const workbook = await openWorkbook(withCells('<c r="A1" t="str"><v>sample</v></c>'));
  const [samples, readMe] = [workbook.sheets[0]!, workbook.sheets[1]!];
  const read = (...sheets: (typeof samples)[]): string =>
    sheetText({ ...workbook, sheets }, REQUEST).text;
  assert.equal(read(readMe, samples), read(samples));
  assert.throws(() => read(readMe, samples, { ...samples, name: 'Copy' }), /`sheet: Samples`/);
  assert.throws(() => read(readMe, { ...samples, hidden: 1 }), /`sheet: Samples`/);
});

test('asks which sheet to read if several have data', async () => {
  const bytes = withCells('<c r="B1"><v>7</v></c>');
  const workbook = await openWorkbook(bytes);
  const anyColumns = { ...REQUEST, columns: {}, used: [] };
  assert.throws(
    () => sheetText(workbook, anyColumns),
    /sheets `Samples`, `Empty`.*`sheet: Samples`/,
  );
  assert.equal(await textOf(bytes), ',7');
  await assert.rejects(textOf(bytes, 'Plate'), /no sheet `Plate`.*`Samples`, `Empty`/);
});

test('refuses a formula without a result, too many columns, and other archives', async () => {
  await assert.rejects(
    textOf(withCells('<c r="A1"><f>1+1</f><v/></c>')),
    /without a result in cell A1/,
  );
  await assert.rejects(textOf(withCells('<c r="XFD1"><v>1</v></c>')), /more than 1,000 columns/);
  await assert.rejects(textOf(zipSync({ 'content.xml': strToU8('<a/>') })), /such as \.ods/);
});

test("the settings for a CSV file do not change a workbook's numbers [full]", async () => {
  const { rows } = await readTableFile(fixture('xlsx'), {
    ...REQUEST,
    delimiter: ';',
    decimal: ',',
  });
  assert.deepEqual([rows[0]!.cells['depth'], rows[0]!.cells['price']], [12.5, 1234.5]);
});

test('refuses a workbook that is cut off or too large, whatever size it states [full]', async () => {
  await assert.rejects(
    readTableFile(fixture('xlsx').subarray(0, 3000), REQUEST),
    /cannot be read as/,
  );
  const bytes = Buffer.from(withCells(`${' '.repeat(WORKBOOK_BYTES_MAX)}<c r="A1"><v>1</v></c>`));
  await assert.rejects(readTableFile(bytes, REQUEST), /larger than 16 MiB when unpacked/);
  // In the archive's directory, the unpacked size starts 22 bytes before the name.
  bytes.writeUInt32LE(1000, bytes.lastIndexOf(SECOND_SHEET) - 22);
  await assert.rejects(readTableFile(bytes, REQUEST), /cannot be read as/);
});
