/** Files that releases up to level 4 treated differently are named, with advice that works. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import path from 'node:path';
import test from 'node:test';
import { downloadedInto, recordDownloads } from '../../../src/cli/download/download-record.ts';
import { DryRunUploads } from '../../../src/io/blobs/uploads.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { findSource } from '../../../src/pipeline/files/source/find-source.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { checkout, git, home, skip, write } from './checkout.ts';

interface Case {
  /** The file about which the releases disagree. */
  readonly file: string;
  readonly isSent?: true;
  readonly tracked?: Record<string, string>;
  readonly files?: Record<string, string>;
  readonly nested?: string;
  readonly global?: string;
  readonly source?: readonly string[];
  readonly directory?: string;
  readonly out?: string;
}

const cases: Record<string, Case> = {
  'a tracked .env': { file: '.env', isSent: true, tracked: { '.env': '' } },
  'a tracked file in an ignored directory': {
    file: 'dist/[a] b',
    isSent: true,
    tracked: { 'dist/[a] b': '', '.gitignore': 'dist' },
  },
  'a nested checkout': {
    file: 'lib/a.o',
    isSent: true,
    nested: 'lib',
    files: { '.gitignore': '*.o' },
  },
  'info/exclude of a nested checkout': {
    file: 'lib/a',
    nested: 'lib',
    files: { 'lib/.git/info/exclude': 'a' },
  },
  'the global ignore file': { file: 'a.log', global: '*.log' },
  'the global ignore file in a checkout': { file: 'logs/a', global: 'logs/', tracked: { b: '' } },
  'a named directory that is ignored globally': {
    file: 'd/a.pem',
    isSent: true,
    global: 'd',
    files: { '.gitignore': '*.pem' },
    source: ['.', 'd'],
  },
  'a globally ignored directory with tracked files': {
    file: 'd/a',
    global: 'd',
    tracked: { 'd/b': '' },
  },
  'the --out directory': { file: 'data/a', out: 'data' },
  'an exclusion with braces': { file: 'a.c', source: ['.', '!*.{c,h}'] },
  'an exclusion above the pipeline': { file: 'a', directory: 'ci', source: ['..', '!../a'] },
};

for (const [title, { file, source = ['.'], ...setup }] of Object.entries(cases))
  test(`${title} is reported until it is explicitly included or excluded`, { skip }, async (t) => {
    const parent = await home(t);
    const top = path.join(parent, 'top');
    if (setup.tracked) checkout(parent, 'top', setup.tracked);
    write(parent, { '.config/git/ignore': setup.global ?? '' });
    write(top, { 'ci/p': '', [file]: '', ...setup.files });
    if (setup.nested) git(top, 'init', '-q', setup.nested);
    const directory = path.join(top, setup.directory ?? '');
    const find = async (patterns: readonly string[]): Promise<[boolean, string]> => {
      const found = await findSource(patterns, directory, {
        out: setup.out && path.join(top, setup.out),
      });
      return [found.files.has(file), [...found.notices, ...found.warnings].join('\n')];
    };
    const follow = (advice: string): ReturnType<typeof find> => {
      if (advice === 'remove the pattern') return find(source.slice(0, 1));
      const [, text = '', where = ''] = /^add `(.+)` to (.+)$/.exec(advice)!;
      if (where === '`source`') return find([...source, text]);
      write(directory, { [where]: text });
      return find(source);
    };
    const [isSent, notice] = await find(source);
    assert.equal(isSent, setup.isSent ?? false);
    assert.ok(notice.startsWith(`${isSent ? 'sends' : 'leaves out'} \`${file}\`, which`), notice);
    const [, send, leave] = /To choose, (.+) \(send\) or (.+) \(leave out\)$/.exec(notice)!;
    assert.deepEqual(await follow(send!), [true, '']);
    assert.deepEqual(await follow(leave!), [false, '']);
  });

test('the notice about excluded files is truncated, and ignored directories are not fully scanned', async (t) => {
  const parent = await home(t);
  const top = path.join(parent, 'top');
  write(parent, { '.config/git/ignore': '*.log\ndeps', 'top/.gitignore': 'built' });
  for (let at = 0; at < 30; at++)
    write(top, { [`z${at}.log`]: '', [`deps/${at}/a`]: '', [`built/${at}/a`]: '' });
  const { mock } = t.mock.method(fs, 'readdirSync');
  syncBuiltinESMExports();
  const { notices } = await findSource(['.'], top);
  mock.restore();
  syncBuiltinESMExports();
  assert.match(notices.join(), /^leaves out `deps\/`, .* and 21 more, which/);
  assert.ok(mock.callCount() > 0 && mock.callCount() < 10);
  await assert.rejects(findSource(['z1.l*'], top), { hint: /leaves out `z1.log`.*To choose/ });
});

test('downloaded artifacts and their backups are silently excluded from the source unless modified', async (t) => {
  const top = path.join(await home(t), 'top');
  const out = path.join(top, 'results');
  const notices = async (): Promise<string> =>
    (
      await findSource(['.'], top, { out, isDownloaded: downloadedInto(process.env, out) })
    ).notices.join();
  write(top, { p: '', 'results/a': '1' });
  recordDownloads(process.env, out, [path.join(out, 'a')]);
  fs.renameSync(path.join(out, 'a'), path.join(out, 'a.~1~'));
  write(out, { a: '2' });
  recordDownloads(process.env, out, [path.join(out, 'a')]);
  assert.equal(await notices(), '');
  write(out, { a: 'edited' });
  assert.match(await notices(), /^leaves out `results\/a`, which/);
});

test('the hint for inputs in the --out directory never suggests uploading the whole directory', async (t) => {
  const top = path.join(await home(t), 'top');
  const out = path.join(top, 'data');
  const notices = async (...source: string[]): Promise<string> =>
    (await findSource(source, top, { out })).notices.join();
  write(top, { p: '', 'data/a.txt': '' });
  assert.match(await notices('.'), /add `data\/a.txt` to `source`/);
  write(out, { 'b.txt': '', 'c.txt': '', 'd.txt': '' });
  assert.match(await notices('.'), /add a pattern for the inputs in `data` to `source`/);
  assert.equal(await notices('.', 'data/*.txt'), '');
});

test('system files in a file parameter are reported unless SKEIN_SYSTEM_FILES is set', async (t) => {
  const directory = await home(t);
  write(directory, { 'in/a': '', 'in/b/Thumbs.db': '' });
  const text = 'params: { f: { type: files } }\nmodules: { a: { run: date } }';
  const pipeline = await loadPipeline({ text, directory });
  const options = { directory, place: new DryRunUploads() };
  t.after(() => delete process.env['SKEIN_SYSTEM_FILES']);
  for (const f of ['in', 'in/**']) {
    delete process.env['SKEIN_SYSTEM_FILES'];
    const warned = once(process, 'warning');
    await compileRun(pipeline, { f }, options);
    assert.match(String(await warned), /parameter `f` leaves out .*`b\/Thumbs.db`/);
    for (const [choice, count] of Object.entries({ skip: 1, send: 2 })) {
      process.env['SKEIN_SYSTEM_FILES'] = choice;
      const { params } = await compileRun(
        pipeline,
        { f },
        { ...options, onDoubt: (doubt) => assert.fail(doubt) },
      );
      assert.equal((params['f'] as { count: number }).count, count);
    }
  }
  process.env['SKEIN_SYSTEM_FILES'] = 'yes';
  await assert.rejects(compileRun(pipeline, { f: 'in' }, options), /`send` or `skip`/);
});
