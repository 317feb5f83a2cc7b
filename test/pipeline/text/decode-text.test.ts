/**
 * Goal: files in the encodings that editors produce are read correctly, or refused with the reason.
 */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import test from 'node:test';
import { decodeText } from '../../../src/pipeline/text/decode-text.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { failure, folderWith, load } from '../helpers.ts';

const sample = 'modules:\n  a:\n    run: |\n      echo café\n      echo 2\n';

function utf16(text: string, order: 'le' | 'be'): Buffer {
  const bytes = Buffer.from(text, 'utf16le');
  return order === 'le' ? bytes : bytes.swap16();
}

const savings: readonly (readonly [string, Uint8Array])[] = [
  ['UTF-8', Buffer.from(sample)],
  ['a byte-order mark', Buffer.from(`\ufeff${sample}`)],
  ['Windows line endings', Buffer.from(sample.replaceAll('\n', '\r\n'))],
  ['classic Mac line endings', Buffer.from(sample.replaceAll('\n', '\r'))],
  ['UTF-16', utf16(`\ufeff${sample}`, 'le')],
  ['big-endian UTF-16', utf16(`\ufeff${sample}`, 'be')],
  ['surrounding blank lines', Buffer.from(`\n\n${sample}\n\n`)],
];

for (const [name, bytes] of savings)
  test(`decodes a file saved with ${name}`, async (t) => {
    const folder = await folderWith(t, {});
    const file = path.join(folder, 'p.yaml');
    await writeFile(file, bytes);
    const [module] = (await loadPipeline(file)).modules;
    assert.deepEqual(module?.action, { type: 'run', command: 'echo café\necho 2\n' });
  });

test('refuses invalid text with its line, and guesses no encoding', () => {
  assert.deepEqual(decodeText(Buffer.from('a: 1\nplace: caf\u00e9 au lait\n', 'latin1')), {
    fault: 'is not UTF-8 text (see line 2); save it as UTF-8',
  });
  for (const order of ['le', 'be'] as const)
    assert.match(JSON.stringify(decodeText(utf16('a: 1\n', order))), /without a byte order mark/);
  assert.ok('fault' in decodeText(Buffer.from([0xff, 0xfe, 0, 0, 97, 0, 0, 0])));
  assert.match(JSON.stringify(decodeText(Buffer.from([0xff, 0xfe, 97]))), /not UTF-16LE text/);
});

test('the declared encoding applies to every file without a byte order mark', () => {
  assert.deepEqual(decodeText(Buffer.from('Wroc\xb3aw', 'latin1'), 'windows-1250'), {
    text: 'Wrocław',
  });
  assert.deepEqual(decodeText(Buffer.from('é'), 'windows-1252'), { text: 'Ã©' });
  assert.deepEqual(decodeText(Buffer.from('\ufeffé'), 'windows-1252'), { text: 'é' });
});

test('rejects source code in a legacy encoding, but accepts a UTF-16 pipeline file', async (t) => {
  const code = 'export default () => "café";\n';
  const script =
    'import { definePipeline } from "skein";\nexport default definePipeline({ modules: { a: { run: "echo café" } } });\n';
  const folder = await folderWith(t, { 'p.yaml': 'modules: { a: { uses: ./f.ts } }' });
  const { compileRun } = await import('../../../src/pipeline/compile/compile.ts');
  const compile = async (): Promise<unknown> =>
    compileRun(await loadPipeline(path.join(folder, 'p.yaml')));
  for (const [bytes, says] of [
    [Buffer.from(code, 'latin1'), /f\.ts .*is not UTF-8 text \(see line 1/],
    [utf16(`\ufeff${code}`, 'le'), /f\.ts .*is UTF-16 text; save it as UTF-8/],
  ] as const) {
    await writeFile(path.join(folder, 'f.ts'), bytes);
    assert.match((await failure(compile, 'BUNDLE_FAILED')).message, says);
  }
  await writeFile(path.join(folder, 'f.ts'), code.replace('é', '\ufffd'));
  await compile();
  await writeFile(path.join(folder, 'p.ts'), Buffer.from(script, 'latin1'));
  assert.match(
    (await failure(loadPipeline(path.join(folder, 'p.ts')), 'BUNDLE_FAILED')).message,
    /p\.ts is not UTF-8 text/,
  );
  await writeFile(path.join(folder, 'p.ts'), utf16(`\ufeff${script}`, 'le'));
  const [module] = (await loadPipeline(path.join(folder, 'p.ts'))).modules;
  assert.deepEqual(module?.action, { type: 'run', command: 'echo café' });
});

test('strips JSON comments instead of parsing them as YAML', async () => {
  const { modules } = await load(
    `// what it is for
    { "modules": { /* "b": {}, */ "a": {
      "run": "curl http://x/*.txt // it", // once "quoted"
      "foreach": ["alpine", // the small one
        "debian", ], } } }`,
    'p.json',
  );
  assert.deepEqual(modules[0]?.action, { type: 'run', command: 'curl http://x/*.txt // it' });
  assert.deepEqual(modules[0]?.foreach?.source, { type: 'list', values: ['alpine', 'debian'] });
  const flow = await load('{modules: {a: {run: make, foreach: [//host/a, "b"]}}}');
  assert.deepEqual(flow.modules[0]?.foreach?.source, { type: 'list', values: ['//host/a', 'b'] });
});

test('a JSON pipeline converts CRLF line endings in a script, but keeps CRLF in a printf argument', async () => {
  const command = async (run: string): Promise<unknown> =>
    (await load(JSON.stringify({ modules: { a: { run } } }), 'p.json')).modules[0]?.action;
  assert.deepEqual(await command("set -e\r\necho 'a\r\nb'\r\n"), {
    type: 'run',
    command: "set -e\necho 'a\nb'\n",
  });
  const request = "printf 'GET / HTTP/1.0\r\n\r\n' | nc host 80";
  assert.deepEqual(await command(request), { type: 'run', command: request });
});
