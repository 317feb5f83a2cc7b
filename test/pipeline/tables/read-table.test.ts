/** Goal: a table gives the same rows however a spreadsheet saved it, or an error that says why not. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import test from 'node:test';
import { readTable } from '../../../src/pipeline/tables/read/read-table.ts';
import { TableProblem, type TableRequest } from '../../../src/pipeline/tables/read/table.ts';

const NO_NAMES = { columns: {}, used: [] };

function read(content: string | Uint8Array, request: Partial<TableRequest> = {}) {
  return readTable(Buffer.from(content), {
    fileName: 'sheet.csv',
    columns: { depth: { type: 'number', required: true } },
    used: ['id', 'gene'],
    ...request,
  });
}

const cellsOf = (...args: Parameters<typeof read>) => read(...args).rows.map(({ cells }) => cells);

const CLEAN = 'id,gene,depth\n007,SEPT2,1.5\n3.10,Mü€,1250\n';
const ROWS = [
  { id: '007', gene: 'SEPT2', depth: 1.5 },
  { id: '3.10', gene: 'Mü€', depth: 1250 },
];
const WINDOWS_1252 = Buffer.from(CLEAN.replace('€', '\u0080'), 'latin1');

const layouts = {
  'a byte-order mark and CRLF': `\ufeff${CLEAN.replaceAll('\n', '\r\n')}`,
  'UTF-16 and tabs': Buffer.from(`\ufeff${CLEAN.replaceAll(',', '\t')}`, 'utf16le'),
  'empty rows': `\n${CLEAN.replace('1.5\n', '1.5\n,,\n  \n')},,\n\n`,
  'a title': `Run 7,,\n${CLEAN}`,
  'a title and an empty row': `Run 7, Monday\n\n${CLEAN}`,
  'a sep= line': `sep=|\n${CLEAN.replaceAll(',', '|')}`,
  'spaces around quoted values': CLEAN.replaceAll(/[^,\n]+/g, ' "$&" '),
  'empty columns on both sides': CLEAN.replaceAll(/.+/g, ',$&,,').replaceAll(',', '\t'),
  'all 16,384 columns of a sheet': CLEAN.replaceAll('\n', `${','.repeat(16_381)}\n`),
  'the index column of pandas': ',id,gene,depth\n0,007,SEPT2,1.5\n1,3.10,Mü€,1250\n',
  'decomposed accents': CLEAN.normalize('NFD'),
  JSON: '[{"id":"007","gene":"SEPT2","depth":1.5},\n{"depth":"1250","id":3.10,"gene":"Mü€"}]',
  'JSON Lines': ROWS.map((row) => `${JSON.stringify(row)}\n\n`).join(''),
};

for (const [name, content] of Object.entries(layouts))
  test(`reads a table with ${name}, whether or not columns are declared`, () => {
    assert.deepEqual(cellsOf(content), ROWS);
    assert.deepEqual(
      cellsOf(content, NO_NAMES),
      ROWS.map((row) => ({ ...row, depth: String(row.depth) })),
    );
  });

test('finds the header by the names that the pipeline uses', () => {
  assert.deepEqual(cellsOf(CLEAN.replace('id,gene', 'ID ,Gene')), ROWS);
  const { rows, warnings } = read(`[Header]\nDate,today,noon\n\n[Data]\n${CLEAN}`);
  assert.deepEqual(rows, [
    { number: 6, cells: ROWS[0] },
    { number: 7, cells: ROWS[1] },
  ]);
  assert.deepEqual(warnings, [
    'is read from its section `[Data]`, ignoring `[Header]`; set `section` to choose one',
  ]);
  assert.deepEqual(cellsOf(`Depth\n${CLEAN}`, { used: [] }), ROWS);
});

test('reads decimal commas and groups of thousands', () => {
  for (const large of ['1250', '1.250', '1\u00a0250,00', '1,25E+03'])
    assert.deepEqual(cellsOf(`id;gene;depth\n007;SEPT2;1,5\n3.10;Mü€;${large}`), ROWS);
  assert.deepEqual(cellsOf(CLEAN.replace('1250', '"1,250"')), ROWS);
  assert.deepEqual(cellsOf('depth\n1,5\n−2', { used: [] }), [{ depth: 1.5 }, { depth: -2 }]);
});

test('settings resolve an ambiguous file', () => {
  assert.equal(cellsOf('id;gene;depth\na;b;1,250', { decimal: ',' })[0]!['depth'], 1.25);
  assert.equal(cellsOf('id;gene;depth\na;b;1,250', { decimal: '.' })[0]!['depth'], 1250);
  assert.deepEqual(cellsOf(WINDOWS_1252, { encoding: 'windows-1252' }), ROWS);
  assert.deepEqual(cellsOf('a,b;c\n1,2;3', { ...NO_NAMES, delimiter: ';' }), [
    { 'a,b': '1,2', c: '3' },
  ]);
});

const OPTIONAL = { columns: { depth: { type: 'number', required: false } } } as const;

test('an optional column is null where it is empty or missing', () => {
  for (const content of ['id,gene\na,b', 'id,gene,depth\na,b,', 'id,gene,depth\na,b'])
    assert.deepEqual(cellsOf(content, OPTIONAL), [{ id: 'a', gene: 'b', depth: null }]);
});

test('a missing optional column is not confused with a value or a numbered column', () => {
  assert.equal(cellsOf('id,kind\na,depths\nb,c', { ...OPTIONAL, used: [] }).length, 2);
  const columns = { fastq_2: { type: 'file', required: false } } as const;
  assert.deepEqual(cellsOf('fastq_1\na', { columns, used: [] }), [{ fastq_1: 'a', fastq_2: null }]);
});

const SAMPLE = { columns: {}, used: ['sample'] };

test('one name finds the header below a title or a comment, and may also be a value', () => {
  for (const title of ['', 'Run 7,\n', 'Run 7, Monday\n\n', '# Run 7, Monday\n'])
    assert.equal(cellsOf(`${title}sample,kind\n\na,sample\nb,blank`, SAMPLE).length, 2);
});

test('keeps a sample that is called total', () => {
  assert.equal(cellsOf(`${CLEAN}total,TP53,3`).length, 3);
});

test('reads thousands in a column of integers, if they cannot be decimals', () => {
  const request = { columns: { n: { type: 'integer', required: true } }, used: [] } as const;
  for (const content of ['id,n\na,"1,200"\nb,"35,000"', 'id;n\na;1.200\nb;35.000'])
    assert.deepEqual(
      cellsOf(content, request).map((row) => row['n']),
      [1200, 35_000],
    );
  assert.throws(() => read('id,n\na,1.200', request), /not an integer/);
  assert.throws(() => read('id;n\na;1.200\nb;3,000', request), /decimals or thousands/);
  assert.throws(() => read('id,n\na,"1,0"\nb,n.d.', request), /not a number/);
  assert.throws(() => read('id,n\na,"35,000"', request), /decimals or thousands/);
});

test('a row with one value is data if its other columns are optional', () => {
  const { rows, warnings } = read('id,depth\na,1\nb,2\n,\nc,', { ...OPTIONAL, used: ['id'] });
  assert.deepEqual([rows.length, warnings], [3, []]);
});

test('keeps rows that only resemble totals, notes or a header', () => {
  for (const rows of [
    'max,1 min,3 mean,2 median,4',
    'a,2 b,4 sum,6 min,2',
    'a,2023 b,2024 average,2021',
    'knn,5 mice,10 mean,',
    'a,redo b,low \nc, d,ok',
  ]) {
    const lines = rows.split(' ');
    assert.equal(cellsOf(['sample,n', ...lines].join('\n'), SAMPLE).length, lines.length);
  }
  assert.deepEqual(read('id,dose\ncontrol,NA\na,1\nb,2', NO_NAMES).warnings, []);
});

const doubts: [string, string, RegExp, Partial<TableRequest>?][] = [
  ['a last row that may be a note', 'sample,n\na,1\nb,2\nChecked,', /`Checked` in row 4/, SAMPLE],
  [
    'a second row that may be the header',
    'Project,X\nid,n\na,1\nb,2',
    /row 2 looks like/,
    NO_NAMES,
  ],
  ['a single value in a double-spaced table', 'sample,n\n\na,1\n\nb,2\n\nc,', /row 7/, SAMPLE],
  ['ditto marks', 'sample,organ\na,liver\nb,"\nc,"\nd,lung', /row 3.*ditto/, SAMPLE],
  ['thousands that may be decimals', 'id\tgene\tdepth\na\tb\t1,250\na\tb\t2.5', /`1,250` in row 2/],
];

for (const [name, content, message, request] of doubts)
  test(`warns of ${name}`, () => assert.match(read(content, request).warnings.join(), message));

const refusals: [string, string | Uint8Array, RegExp, Partial<TableRequest>?][] = [
  ['an .xls workbook', Buffer.from('d0cf11e0', 'hex'), /save it as \.xlsx/],
  ['an empty file', '\n', /is empty/],
  [
    'a misspelt column',
    `Run 7\n${CLEAN.replace('depth', 'dpeth')}`,
    /no column `depth` in row 2; the closest is `dpeth`/,
  ],
  [
    'a misspelt optional column',
    CLEAN.replace('depth', 'dpeth'),
    /`dpeth`.*optional column `depth`/,
    OPTIONAL,
  ],
  ['a repeated column', 'id,gene,depth,ID\n', /two columns named `ID` in row 1/],
  [
    'an ambiguous number',
    'id;gene;depth\na;b;3\na;b;1.250',
    /`1.250` in row 3, column `depth`.*`decimal`/,
  ],
  ['two decimal marks', 'id;gene;depth\na;b;1,5\na;b;2.5', /`2.5` in row 3.*such as -1234,5/],
  ['a number that would be rounded', `${CLEAN}a,b,12345678901234567891`, /row 4.*cannot hold/],
  [
    'a fraction as an integer',
    CLEAN,
    /row 2.*not an integer/,
    { columns: { depth: { type: 'integer', required: true } } },
  ],
  ['an empty cell', `${CLEAN}\na,b,`, /no value in row 5, column `depth`/],
  ['a spreadsheet error', `${CLEAN}#REF!,b,1`, /row 4, column `id`, which is a spreadsheet error/],
  ['an unquoted delimiter', `${CLEAN}a,b,1,5`, /`5` in row 4, column 4/],
  ['a short row', `${CLEAN}a,1`, /2 cells in row 4/],
  ['an unclosed quote', `${CLEAN}\na,"b,1\nc,d,2`, /unclosed quote in row 5/],
  ['two tables in one file', CLEAN + CLEAN, /repeats its header in row 4/],
  ['a row of totals', `${CLEAN}Total,,1251.5`, /totals in row 4/],
  ['a row of averages', 'sample,n\na,1\nb,3\nAverage,2', /row 4 \(`Average`\)/, SAMPLE],
  ['totals above a note', 'sample,n\na,1\nb,3\nTotal,4\nChecked,', /totals in row 4/, SAMPLE],
  ['a footer', 'sample;n\na;1\nb;2\n;\nExported today;', /`Exported today` in row 5/, SAMPLE],
  ['a further section', 'sample,n\na,1\nb,2\n,\n[Cloud],\nv,1', /`\[Cloud\]` in row 5/, SAMPLE],
  ['a stray point among decimal commas', 'id;gene;depth\na;b;1,250\na;b;2.5', /`1,250` in row 2/],
  ['a stray comma among decimal points', 'id,gene,depth\na,b,1.250\na,b,"2,5"', /`1.250` in row 2/],
  ['totals with thousands', 'sample;n\na;1.000,5\nb;2.000,5\nSumme;3.001', /totals/, SAMPLE],
  ['rounded totals of money', 'sample,n\na,$1.33\nb,$1.33\nTotal,$2.67', /totals/, SAMPLE],
  ['a value that looks like a header', 'id,kind\na,sample\nb,blank', /row 1 or row 2/, SAMPLE],
  ['a title that looks like a header', 'Sample,Liver\n\nsample,n\na,1', /row 1 or row 3/, SAMPLE],
  ['a title that repeats the only column', 'Sample\nsample\na', /repeats its header/, SAMPLE],
  ['a value beyond the last column', `sample${','.repeat(2000)}x\na`, /1,000 columns/, SAMPLE],
  ['two possible delimiters', 'a,b;c\n1,2;3', /both `;` and `,`.*row 1/, NO_NAMES],
  ['a header that may be a title', 'id,\na,b\nc,d', /row 1 may be a title/, NO_NAMES],
  ['a broken JSON line', '{"id":1}\n\n{"id":', /not valid JSON in row 3/],
  ['a list of numbers', '[1]', /no object in row 1/, { fileName: 'a.json' }],
  ['a JSON object', '{"rows":[{"id":1}]}', /not a list of rows/, { fileName: 'a.json' }],
];

for (const [name, content, message, request] of refusals)
  test(`refuses ${name}`, () => {
    assert.throws(() => read(content, request), TableProblem);
    assert.throws(() => read(content, request), message);
  });

test('reads every row up to the limit despite empty ones, and refuses more [full]', () => {
  const full = `id,gene,depth\n${',,\n'.repeat(500)}${'a,b,1\n'.repeat(100_000)}`;
  assert.equal(read(full).rows.length, 100_000);
  assert.throws(() => read(`${full}a,b,1`), /more than 100,000 rows/);
});

test("reads what Python's csv module writes [full]", (t) => {
  const script = String.raw`
import csv, io, json, random
random.seed(1)
tables = []
for _ in range(300):
    cell = lambda: ''.join(random.choices('a0é,;"\t\n \\', k=random.randrange(6))).strip()
    rows = [dict(id=cell(), gene=cell(), depth=random.random()) for _ in range(5)]
    out = io.StringIO()
    writer = csv.DictWriter(out, rows[0], delimiter=random.choice(',;\t'), quoting=random.randrange(3))
    writer.writeheader()
    writer.writerows(rows)
    tables.append([out.getvalue(), rows])
print(json.dumps(tables))`;
  const python = spawnSync('python3', ['-c', script], { encoding: 'utf8' });
  if (python.error !== undefined) return t.skip('needs python3');
  for (const [text, rows] of JSON.parse(python.stdout) as [string, unknown][])
    assert.deepEqual(cellsOf(text), rows, text);
});
