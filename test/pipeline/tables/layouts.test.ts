/** Goal: no row of a joined, titled or sectioned sheet is lost, and no other line becomes a row. */
import assert from 'node:assert/strict';
import test from 'node:test';
import fc from 'fast-check';
import { readTable } from '../../../src/pipeline/tables/read/read-table.ts';
import {
  TableProblem,
  type Table,
  type TableRequest,
} from '../../../src/pipeline/tables/read/table.ts';

function read(text: string, request: Partial<TableRequest> = {}): Table {
  return readTable(Buffer.from(text), {
    fileName: 'a.csv',
    columns: {},
    used: ['sample'],
    ...request,
  });
}

const cellsOf = ({ rows }: Table): unknown[] => rows.map(({ cells }) => cells);
const firstColumn = ({ rows, columns }: Table): unknown[] =>
  rows.map(({ cells }) => cells[columns[0]!]);

type Lines = readonly (readonly string[])[];

const OPTIONAL = { type: 'string', required: false } as const;
const OTHER_COLUMNS = ['depth', 'note', 'lane'];

const row = fc.record<Record<string, string>>({
  sample: fc.constantFrom('s1', 's22', '007', 'liver', 'Control'),
  well: fc.constantFrom('A01', 'H12', 'none'),
  depth: fc.constantFrom('30', '12.5', ''),
  note: fc.constantFrom('new kit', 'repeat', 'depth', ''),
  lane: fc.constantFrom('1', '2'),
});

/** A header with the columns `sample` and `well` among others, and its rows. */
const batch: fc.Arbitrary<Lines> = fc
  .tuple(
    fc
      .subarray(OTHER_COLUMNS)
      .chain((others) =>
        fc.shuffledSubarray(['sample', 'well', ...others], { minLength: others.length + 2 }),
      ),
    fc.array(row, { minLength: 1, maxLength: 4 }),
  )
  .map(([names, rows]) => [names, ...rows.map((each) => names.map((name) => each[name]!))]);

const title = fc.shuffledSubarray([
  ['Run 7'],
  ['Operator', 'Ada Byron'],
  ['Note', 'Keep cold'],
  ['# exported today'],
  [],
]);

const style = fc.record({
  delimiter: fc.constantFrom(',', ';', '\t'),
  lineEnd: fc.constantFrom('\n', '\r\n'),
  width: fc.constantFrom(0, 5),
  quote: fc.constantFrom('', '"'),
});
type Style = typeof style extends fc.Arbitrary<infer Value> ? Value : never;

const anyRequest = fc.constantFrom<Partial<TableRequest>>(
  { used: [] },
  { used: ['sample'] },
  { used: ['sample', 'well'] },
  { columns: { well: OPTIONAL } },
);

function save(lines: Lines, { delimiter, lineEnd, width, quote }: Style): string {
  const padded = lines.map((cells) =>
    Array.from(
      { length: Math.max(width, cells.length) },
      (_, at) => quote + (cells[at] ?? '') + quote,
    ),
  );
  return padded.map((cells) => cells.join(delimiter) + lineEnd).join('');
}

function objectsOf([names, ...rows]: Lines): unknown[] {
  return rows.map((cells) => Object.fromEntries(names!.map((name, at) => [name, cells[at]])));
}

/** The seed is fixed, because the reader decides by resemblance and a run must be repeatable. */
const RUNS = { numRuns: 60, seed: 1 };

test('refuses joined sheets, whatever their columns, titles and delimiters', () => {
  const sheet = fc.tuple(title, batch).map((parts) => parts.flat());
  const optional = Object.fromEntries(['well', ...OTHER_COLUMNS].map((name) => [name, OPTIONAL]));
  const request: typeof anyRequest = fc.oneof(anyRequest, fc.constant({ columns: optional }));
  fc.assert(
    fc.property(
      sheet,
      sheet,
      style,
      fc.option(style, { freq: 2 }),
      request,
      (first, second, usual, other, wanted) => {
        // If the pipeline names no column, nothing tells a title of two cells from a header.
        const isUntitled = [first, second].every(([top]) => top!.includes('sample'));
        fc.pre(wanted.used?.length !== 0 || isUntitled);
        const text = save(first, usual) + save(second, other ?? usual);
        assert.throws(
          () => read(text, wanted),
          (error) => error instanceof TableProblem && /row \d/.test(error.message),
        );
      },
    ),
    RUNS,
  );
});

test('reads every row of a titled sheet, and quotes every line of the title', () => {
  fc.assert(
    fc.property(title, batch, style, (above, lines, saved) => {
      const table = read(save([...above, ...lines], saved), { used: ['sample', 'well'] });
      assert.deepEqual(cellsOf(table), objectsOf(lines));
      for (const cells of above) assert.ok(table.warnings.join().includes(cells.join(', ')));
    }),
    RUNS,
  );
});

test('reads exactly the chosen section, and lists the sections if several could be meant', () => {
  const batches = fc.array(batch, { minLength: 2, maxLength: 3 });
  fc.assert(
    fc.property(title, batches, style, anyRequest, (settings, all, saved, request) => {
      const sections = all.flatMap((lines, at) => [[`[Plate ${at}]`], ...lines]);
      const text = save([['[Header]'], ...settings, ...sections], saved);
      assert.throws(
        () => read(text, request),
        /sections `\[Header\]`, `\[Plate 0\]`, `\[Plate 1\]`/,
      );
      for (const [at, lines] of all.entries())
        assert.deepEqual(
          cellsOf(read(text, { ...request, section: `Plate ${at}` })),
          objectsOf(lines),
        );
    }),
    RUNS,
  );
});

const FIRST = 'sample,well,lane\ns1,A01,1\ns2,A02,1\n';
const secondBatches = {
  wider: 'sample,well,lane,note\ns3,A01,2,repeat',
  narrower: 'sample,well\ns3,A01',
  reordered: 'well,sample,lane\nA01,s3,2',
  'partly renamed': 'name,well,lane\ns3,A01,2',
  'after a byte-order mark': '\ufeff"Well","Sample","Lane"\nA01,s3,2',
};

for (const [kind, second] of Object.entries(secondBatches))
  test(`names the row of a second header that is ${kind}`, () => {
    for (const request of [{}, { used: [] }, { columns: { well: OPTIONAL, lane: OPTIONAL } }])
      assert.throws(
        () => read(FIRST + second, request),
        /second header in row 4.*under one header/,
      );
  });

test('refuses a reordered and renamed header whose neighbours hide the numbers of its columns', () => {
  for (const text of [
    'depth,sample,well\n12.5,liver,A01\nNote,Keep cold,\nsample,note,well\nlung,new,none',
    'sample,note,well\ns22,new,none\nwell,depth,sample\nA01,,lung\nA01,30,liver',
  ])
    assert.throws(() => read(text), /second header/);
});

test('a row with TRUE or FALSE does not resemble a header', () => {
  assert.deepEqual(read('sample,paired,ok\na,TRUE,1\nb,FALSE,yes\nc,TRUE,0').warnings, []);
});

test('warns of a second header with a name that looks like a value', () => {
  const { warnings } = read('sample,site,K\nada,north,1\nsample,site,Na\ncy,south,3');
  assert.match(warnings.join(), /`sample, site, Na` in row 3/);
});

test('finds a second header far down, and warns of one that shares no name', () => {
  assert.throws(() => read(FIRST + 's,A,1\n'.repeat(120) + secondBatches.reordered), /row 124/);
  assert.match(
    read(`${FIRST}id,position,run\ns3,A01,2`).warnings.join(),
    /`id, position, run` in row 4/,
  );
});

test('warns of a second header that shares only one name', () => {
  const files = (header: string): string => `sample,reads\nada,a.fq\nbob,b.fq\n${header}\ncy,c.fq`;
  for (const text of [
    `${FIRST}sample,position,run\ns3,A01,2`,
    `${FIRST}id,well,run\ns3,A01,2`,
    'sample,depth\ns1,1\ns2,2\nid,depth\ns3,3',
    files('sample,fastq'),
    files('id,reads'),
  ])
    assert.match(read(text).warnings.join(), /row 4, which is read as data but resembles/, text);
  assert.match(read(files('id,fastq')).warnings.join(), /`id, fastq` in row 4/);
});

test('names the row of a second header that shares one name and has another width', () => {
  for (const second of ['sample\ns3', 'sample,position,run,note\ns3,A01,2,x'])
    assert.throws(() => read(FIRST + second), /row 4/);
});

test('names the repeated header of two joined sheets that have titles', () => {
  assert.throws(() => read(`Run 42\n${FIRST}Run 43\n${FIRST}`), /repeats its header in row 6/);
});

test('keeps a row in which one value is the name of a column', () => {
  for (const text of [
    'sample,type\nid,int32\nsample,string\nage,int8',
    'sample,role\nStdA,std1\nliver,sample\nStdB,std2',
    'sample,note\ns1,late\nsample,\ns3,',
    'sample,label\nid,ID\nsample,Sample\nage,Age',
    'sample,control\ns1,c1\nmock,control\ns2,c1',
  ])
    assert.equal(read(text).rows.length, 3, text);
});

test('keeps a row that only resembles a header, and quotes it with the remedy', () => {
  for (const [top, line, last] of [
    ['sample,type,control\nlung,Blank,water', 'liver,sample,control', 'skin,blank,water'],
    ['sample,type,control\ns1,blank,c1', 'liver,sample,control', 's3,blank,c2'],
    ['tissue,sample,control\nlung,left,water', 'liver,sample,control', 'skin,right,water'],
    ['sample,organ\ns1,lung', 'sample,liver', 's3,skin'],
    ['sample,organ\n1,lung', 'sample,liver', '3,skin'],
    ['organ,sample\nlung,1', 'liver,sample', 'skin,3'],
    ['sample,depth\nada,1', 'id,coverage', 'cy,3'],
    ['sample,organ\nada,lung\n', 'id,tissue', 'cy,skin'],
  ] as const) {
    const text = [top, line, last].join('\n');
    const { rows, warnings } = read(text, { used: [] });
    assert.equal(rows.length, 3, text);
    assert.match(warnings.join(), new RegExp(`${line.replaceAll(',', ', ')}. in row.*remove it`));
  }
});

test('skips a title that only resembles the table, and quotes it with the remedy', () => {
  for (const text of [
    'Run,7\nPlate,2\nsample,n\nLiver,3\nLung,4',
    'sample,liver\noperator,ada\nsite,rome\n\nsample,n\na,1\nb,2',
    'P2024,7\nsample,n\nP1,3\nP2,4',
    's1,repeated\ns2,diluted\n\nsample,n\ns1,3\ns2,4',
    'Blank,A01\nStandard,A02\nsample,well,n\ns1,A03,1\ns2,A04,1',
    'Date,Operator\n2024-03-05,Ada\n\nsample,n,date,operator\na,1,x,Bob\nb,2,y,Cy',
    'sample,name\nn,count\nwell,position\n\nsample,n,well\na,1,A01\nb,2,A02',
  ]) {
    const { rows, warnings } = read(text, { used: ['sample', 'n'] });
    assert.equal(rows.length, 2, text);
    assert.match(warnings.join(), /` in row 1, which is skipped as a title.*`#`/, text);
  }
});

test('keeps titles and values in brackets that start no second table', () => {
  assert.deepEqual(firstColumn(read(`[Info]\nSample,Liver\n[Data]\n${FIRST}`)), ['s1', 's2']);
  assert.deepEqual(firstColumn(read('sample\ns1\n\n[blank]\ns2')), ['s1', '[blank]', 's2']);
});

test('warns if a title may have been taken for the header', () => {
  const { warnings } = read('Operator,Ada\nsample,well\ns1,A01\ns2,A02', { used: [] });
  assert.match(warnings.join(), /row 2 looks like one too/);
});

test('refuses data above the header, as sorting leaves it', () => {
  for (const text of [
    's1,3\nsample,n\ns2,4',
    'ant,3\nbee,4\nsample,n\nwasp,5',
    'a,1\nb,2\nsample,n',
  ])
    assert.throws(() => read(text, { used: ['sample', 'n'] }), /has data in row 1/);
});

test('refuses a first batch whose columns have other names', () => {
  const second = 'sample,well,note\ns3,A01,x';
  assert.throws(() => read(`id,position\ns1,A01\ns2,A02\n${second}`), /has data in row 2/);
  assert.throws(() => read(`sample,organ\n1,liver\n2,lung\n${second}`), /second header in row 4/);
});

test('asks for a section if the next one may continue the table', () => {
  assert.throws(() => read(`[Plate 1]\n${FIRST}[Plate 2]\ns3,A01,2`), /choose one/);
});

test('keeps titles and values that only mention columns', () => {
  for (const text of [
    'Sample,Liver\nDate,2024-03-05\n\nsample,n,date\na,1,x\nb,2,y',
    'Date,2024-03-05,N,2\nOperator,Ada\nsample,n,date\na,1,x\nb,2,y',
    'Date\n2024-03-05\n\nsample,n,date\na,1,2024-03-01\nb,2,2024-03-02',
    'Project,Date\nLiver,2024-03-05\n\nsample,n,date\na,1,2024-03-01\nb,2,2024-03-02',
    'Start,2024-03-05T10:00\nEnd,2024-03-06T10:00\n\nsample,at,n\na,2024-03-05T11:00,1\nb,,2',
    'Run,7\nsample,n\na,1\nb,2',
    'Project,Liver\nOperator,Ada\nsample,n\nControl,Low\nTreated,High',
    '# sample,n\n# s0,0\nsample,n\ns1,1\ns2,2',
    'sample,n\nsample,1\ncontrol,2',
    'sample,n,input,output\na,one,input,output\nb,two,in,out',
    'sample,n,1,2\na,n,1,2\nb,y,2,1',
    'sample,n\na,"one\n[part]\ntwo"\nb,2',
  ])
    assert.equal(read(text, { used: ['sample', 'n'] }).rows.length, 2, text);
  assert.equal(read('sample,type,control\ns1,blank,\ns2,sample,control\ns3,blank,').rows.length, 3);
  assert.deepEqual(firstColumn(read('sample\n[blank]\ns1', { used: [] })), ['[blank]', 's1']);
});

const ILLUMINA_1 = `[Header],,
IEMFileVersion,4,
Description,Liver,
,,
[Reads],,
151,,
[Settings],,
Adapter,CTGTCTCT,
,,
[Data],,
Sample_ID,index,Description
s1,ACGT,left
s2,TTGA,right
`;
const ILLUMINA_2 = `[Header]
FileFormatVersion,2

[BCLConvert_Data]
Sample_ID,Index
s1,ACGT
s2,TTGA

[Cloud_Settings]
GeneratedVersion,1.6

[Cloud_Data]
Sample_ID,ProjectName,LibraryName
s1,liver,s1_ACGT
`;

test('finds the samples of an Illumina v1 sheet', () => {
  for (const used of [[], ['Sample_ID'], ['Description']]) {
    const table = read(ILLUMINA_1, { used });
    assert.deepEqual(firstColumn(table), ['s1', 's2']);
    assert.equal(table.rows[0]!.number, 12);
    assert.match(
      table.warnings.join(),
      /`\[Data\]`, ignoring `\[Header\]`, `\[Reads\]`, `\[Settings\]`/,
    );
  }
  assert.throws(
    () => read(ILLUMINA_1.repeat(2), { section: 'Data' }),
    /row 10 and again in row 23/,
  );
});

test('finds the section of an Illumina v2 sheet by its name or its required columns', () => {
  const request = { used: ['Sample_ID'], columns: { Index: OPTIONAL } };
  assert.throws(() => read(ILLUMINA_2, request), /`\[Cloud_Data\]`.*`section: BCLConvert_Data`/);
  const chosen = read(ILLUMINA_2, { ...request, section: '[bclconvert_data]' });
  assert.deepEqual([firstColumn(chosen), chosen.warnings], [['s1', 's2'], []]);
  assert.deepEqual(firstColumn(read(ILLUMINA_2, { used: ['Sample_ID', 'Index'] })), ['s1', 's2']);
  assert.throws(() => read(ILLUMINA_2, { section: 'Data' }), /no section `Data`; its sections are/);
  assert.throws(() => read(FIRST, { section: 'Data' }), /has no sections/);
});

test('refuses a section below a table whose other columns are optional', () => {
  const columns = { well: OPTIONAL, lane: OPTIONAL };
  assert.throws(() => read(`${FIRST}\n[Cloud]\nVersion,1`, { columns }), /`\[Cloud\]` in row 5/);
});

test('`comments` decides whether rows that start with # are data', () => {
  const text = `${FIRST}#s3,A03,1\n`;
  assert.match(read(text).warnings.join(), /row 4 \(`#s3, A03, 1`\).*`comments`/);
  const kept = read(text, { comments: false });
  assert.deepEqual([firstColumn(kept), kept.warnings], [['s1', 's2', '#s3'], []]);
  const skipped = read(`${text}# a, b, c, d`, { comments: true, used: [] });
  assert.deepEqual(firstColumn(skipped), ['s1', 's2']);
  assert.deepEqual(skipped.warnings, ['has 2 comments; ignoring `#s3, A03, 1`, `# a, b, c, d`']);
  assert.deepEqual(firstColumn(read(`#${text}`, { comments: true, used: ['#sample'] })), [
    's1',
    's2',
  ]);
  assert.throws(() => read(`${FIRST}# failed`), /`comments: true`/);
});
