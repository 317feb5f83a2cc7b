/** The advice of `skein exec` before it starts. test/hosts/home/exec.e2e.ts also follows it. */
import assert from 'node:assert/strict';
import {
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
  type Dirent,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { recordOwnDirectories } from '../../../../src/cli/commands/exec/delivery/own-directories.ts';
import type { ExecFlags } from '../../../../src/cli/commands/exec/flags.ts';
import {
  filesOfItem,
  findLocalFiles,
} from '../../../../src/cli/commands/exec/inputs/local-files.ts';
import { PathSearch } from '../../../../src/cli/commands/exec/inputs/path-search.ts';
import {
  formatCommandLine,
  quoteWord,
} from '../../../../src/cli/commands/exec/lookahead/command-line.ts';
import {
  lookAhead,
  type Lookahead,
} from '../../../../src/cli/commands/exec/lookahead/lookahead.ts';

const FILES = [
  'a.mp4',
  'b*.mp4',
  'b*.srt',
  'bb.srt',
  'sort',
  'out/old',
  'kept [1]/c.mp4',
  'd/c.mp4',
  'd/c.srt',
  'd/thumbs/x',
  '../My Films/x',
  '../dest/x',
];
const ITEMS = ['a.mp4', 'b*.mp4', 'd/c.mp4'];

function workspace(t: TestContext) {
  const home = mkdtempSync(join(tmpdir(), 'skein-lookahead-'));
  t.after(() => rmSync(home, { recursive: true }));
  const cwd = join(home, 'work');
  for (const file of FILES.map((name) => join(cwd, name))) {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, '');
  }
  const look = async (script: string, options: ExecFlags = {}, items = ITEMS) => {
    const flags = { ...options, shell: true } as const;
    const local = await findLocalFiles(cwd, [script], flags, items, new Set());
    return lookAhead({ cwd, env: { HOME: home, RATE: '8' } }, { words: [script], flags }, local);
  };
  return { home, cwd, look };
}

function findingsOf({ warnings, refusal, absoluteResults }: Lookahead): string[] {
  const others = [refusal?.advice, absoluteResults[0]?.path];
  return [...warnings, ...others.filter((text) => text !== undefined)];
}

test('does not warn about a command that has all that it needs', async (t) => {
  const { look } = workspace(t);
  for (const script of [
    'sort {} > {.}.srt; wc {.}.srt 2>&1 >> /dev/null',
    'echo out sort {} /tmp/{}',
    'jq . {} | grep . | sed /tmp/d',
    'ffmpeg -i {} -vf scale=iw/2:-1 out/{/.}.mkv',
    'mogrify -path out {}',
    'unzip {} -d {//}',
    'cp {} {//}/copy-{/}',
    'mkdir -p out/{//} && cp {} out/{}',
    '(cd {//} && gzip {/}); wc {}',
    'curl -T {} https://example.org/out/{}; scp {} nas:/tmp/{}',
    '/usr/bin/env cat /etc/passwd {}',
    'cp {} /tmp/{#}.x; gzip < /tmp/{#}.x; rm /tmp/{#}.x',
    `RATE=1; echo {} $RATE $HOME`,
    `awk '{ print $RATE }' {}`,
    'cp {} {.}.srt; sort {} -o bb.srt; wc bb.srt',
  ])
    assert.deepEqual(findingsOf(await look(script)), [], script);
});

test('refuses only if the command certainly meets the local file', async (t) => {
  const { cwd, look } = workspace(t);
  writeFileSync(join(cwd, 'a.log'), 'text');
  for (const [script, isRefused] of [
    ['tool {} < a.log', true],
    ['tool {} | cat a.log -', true],
    ['tool {}; echo done >> {.}.log', true],
    ['tool {}; [ -f {.}.log ] && echo yes', true],
    ['uniq -c a.log; echo {}', true],
    ['dd if={} of=a.log conv=notrunc', true],
    ['cp -n {} {.}.log', true],
    ['test -e ~/work/a.log && echo {}', false],
    ['tool {}; cat {.}.log', false],
    ['tool {} && [ -f {.}.log ]', false],
    ['tool {} {.}.log; echo done >> {.}.log', false],
    ['tool {} && touch -r {} {.}.log', false],
    ['tool {} a.log', false],
    ['rm -f {.}.log', false],
    ['test -d out || mkdir out; cp {} out', false],
    ['[ -d out ] || mkdir -p out && cp {} out', false],
    ['[[ -d out ]] || mkdir out; cp {} out', false],
    ['if [ ! -d "out" ]; then mkdir "out"; fi; cp {} out', false],
    ['[ -f {.}.log ] && rm {.}.log; tool {} > {.}.log', false],
    ['if [ -e {.}.log ]; then rm -f {.}.log; fi; tool {} >> {.}.log', false],
    ['test -d out || { mkdir out; tool {}; }', true],
    ['if [ ! -d out ]; then mkdir out; tool {}; fi', true],
    ['[ -f {.}.log ] && rm {.}.log && tool {}', true],
    ['tool {} >> bb.srt', false],
  ] as const)
    assert.equal((await look(script)).refusal !== undefined, isRefused, script);
  assert.ok((await look('tool {} >> {.}.log', { out: ['a.log'] })).refusal);
});

test('requires the exported variables that a script reads before it sets them', async (t) => {
  const { look } = workspace(t);
  for (const [script, variables] of [
    ['echo {} ${RATE:-1}', ['RATE']],
    ['awk -v RATE="$RATE" 1 {}', ['RATE']],
    ['IFS=, read -r a RATE < {}; echo $RATE', []],
    ['echo {} # at $RATE', []],
    ['echo {} "\\$RATE"', []],
    [`echo {} "'$RATE'"`, ['RATE']],
    [`echo "$(awk '{ print $RATE }' {})"`, []],
    ['((RATE = 3)); echo {} $RATE', []],
    ['. /etc/rates; echo {} $RATE', []],
    ["cat {} - <<'END'\n$RATE\nEND", []],
  ] as const)
    assert.deepEqual((await look(script)).variables, variables, script);
});

test('names unsent files once, and not after its advice is followed', async (t) => {
  const { look } = workspace(t);
  const certain = /^(?:test|\.\/sort|echo|cd|cp) /;
  for (const [script, ...inputs] of [
    ['test -f {.}.srt', '{.}.srt'],
    ['ffmpeg -i {} -vf subtitles={.}.srt:x=1 {.}.mkv', '{.}.srt'],
    ['./sort {} < bb.srt', './sort', 'bb.srt'],
    [`python3 -c 'open("out/old")' {}`, 'out/old'],
    ['echo {} $(cat bb.srt)', 'bb.srt'],
    ['for f in {//}/*.srt; do wc "$f"; done', '{//}/*.srt'],
    ['cd {//} && cat {/} c.srt', '{//}/c.srt'],
    ['cp {} {//}/thumbs/{/}', '{//}/thumbs'],
    ['grep -r {} out/', 'out'],
    ['ls {//}', '{//}'],
    ['make {}', '.'],
    ['grep -cfbb.srt {}', 'bb.srt'],
    ['to={//}; cd "${to:?}" && cat c.srt', '{//}/c.srt'],
    ['cp -n {} "kept [1]/"', 'kept [1]/{/}'],
    ['rsync -au {.}.mp4 "kept [1]"', 'kept [1]/{/.}.mp4'],
  ] as const) {
    const ahead = await look(script);
    const findings = findingsOf(ahead);
    const options = inputs.flatMap((input) => ['--in', input]);
    assert.deepEqual(
      [findings.length, ahead.correction?.options],
      [1, certain.test(script) ? options : undefined],
      script,
    );
    assert.ok(findings[0]!.endsWith(options.map(quoteWord).join(' ')), findings[0]);
    assert.deepEqual(findingsOf(await look(script, { in: inputs })), [], script);
  }
});

test('corrects an absolute result to its relative form', async (t) => {
  const { home, look } = workspace(t);
  for (const [script, advised] of [
    [`timeout -s KILL 5 cp {} ${home}/dest/small-{/}`, 'timeout -s KILL 5 cp {} ../dest/small-{/}'],
    ['cp {} ~/My\\ Films', 'cp {} "../My Films"'],
    ['dd if={} of="$HOME/dest/$(basename {})"', 'dd if={} of="../dest/$(basename {})"'],
    ['mkdir -p ~/new && sort {} >~/new/{/}', 'mkdir -p ../new && sort {} >../new/{/}'],
  ] as const) {
    assert.deepEqual((await look(script)).correction, { options: [], words: [advised] });
    assert.deepEqual(findingsOf(await look(advised)), [], advised);
    assert.deepEqual(findingsOf(await look(script, { local: true })), [], script);
  }
});

test('notices an absolute path that may be data, but corrects no line', async (t) => {
  const { home, look } = workspace(t);
  for (const script of [
    `sed -i "s|D:/Films|${home}/dest|" {}`,
    `grep -c ${home}/dest {}`,
    `perl -pi -e "s|x|${home}/dest|" {}`,
    `configure --prefix ${home}/app {}`,
    `convert {} ${home}/dest/small-{/}`,
    'ln -s ~/dest {.}.link',
    'cp -s ~/dest/x {.}.link',
    'wc -l ~/dest/x {}',
    'to=~/dest; cp {} $to',
    'cd d && cp c.mp4 ~/dest/{#}',
    `cp {} '~/dest'`,
    'cp() { echo "$@"; }; cp {} ~/dest',
  ]) {
    const ahead = await look(script, { in: ['d'] });
    assert.notDeepEqual(findingsOf(ahead), [], script);
    assert.equal(ahead.correction, undefined, script);
  }
});

test('a correction is incomplete while a guess or another difference remains', async (t) => {
  const { home, look } = workspace(t);
  for (const script of [
    `sed "s|x|${home}/dest|" {} > ~/dest/{#}`,
    'wc -l bb.srt > ~/dest/{#}',
    'realpath {} > ~/dest/{#}',
  ]) {
    const ahead = await look(script);
    assert.deepEqual([findingsOf(ahead).length, ahead.isCorrectionComplete], [2, false], script);
  }
});

test('creates no directory on the node that the command has made itself', async (t) => {
  const { home, cwd, look } = workspace(t);
  const script = 'cp -r {//} out';
  const out = join(cwd, 'out');
  recordOwnDirectories(
    { cwd, env: { HOME: home } },
    { words: [script], flags: {} },
    new Set([out]),
  );
  const { local, warnings } = await look(script, { in: ['d'] }, ['d/c.mp4']);
  assert.deepEqual([local.directories, warnings], [[], []]);
  assert.deepEqual((await look('cp {} out')).local.directories, [out]);
  renameSync(out, `${out}.old`);
  mkdirSync(out);
  assert.deepEqual((await look(script)).local.directories, [out], 'the user has made this one');
});

test('creates no directory in place of a symlink that the command may replace', async (t) => {
  const { cwd, look } = workspace(t);
  const link = join(cwd, 'latest');
  symlinkSync('out', link, 'junction');
  assert.deepEqual((await look('ln -sfn {} latest')).local.directories, []);
  for (const script of ['cp {} latest', 'mv {} latest/'])
    assert.deepEqual((await look(script)).local.directories, [link], script);
});

test('an advised path keeps its wildcards and its literal characters', async (t) => {
  const { look } = workspace(t);
  for (const [script, advised] of [
    ['cat {} "$HOME"/dest/*', 'cat {} "../dest/"*'],
    [`cp {} ~/dest/'$5 "a"'`, String.raw`cp {} "../dest/\$5 \"a\""`],
  ] as const)
    assert.deepEqual((await look(script)).correction?.words, [advised]);
});

test('an advised line does not print control characters in the names of items', () => {
  const line = formatCommandLine({ options: [], words: ['wc', '{}'], listed: ['a\u001b[2J'] });
  assert.equal(line, 'skein exec -- wc {} ::: …');
});

test('warns about effects that no option brings home', async (t) => {
  const { look } = workspace(t);
  for (const [script, warning] of [
    ['realpath {}', /temporary directory/],
    ['echo "$PWD"/{}', /temporary directory/],
    ['touch -d 2001-01-01 {}', /modification time/],
    ['wc {} | tee -a bb.srt', /not combined/],
  ] as const) {
    const { warnings, correction } = await look(script);
    assert.match(warnings.join('\n'), warning);
    assert.equal(correction, undefined, script);
  }
});

test('a directory of --in may have a final slash as an item', async (t) => {
  const { look } = workspace(t);
  assert.deepEqual((await look('echo {}', { in: ['d'] }, ['d/'])).warnings, []);
});

test('a request key keeps the request independent of the directories for results', async (t) => {
  const { cwd, look } = workspace(t);
  assert.deepEqual((await look('cp {} out')).local.directories, [join(cwd, 'out')]);
  const { local, correction } = await look('cp {} out', { requestKey: 'key' });
  assert.deepEqual([local.directories, correction?.options], [[], ['--in', 'out']]);
});

test('`--in` with a placeholder sends each item only its own matches', async (t) => {
  const { cwd, look } = workspace(t);
  const expected = [['a.mp4'], ['b*.mp4', 'b*.srt'], ['d/c.mp4', 'd/c.srt']];
  for (const input of ['{.}.srt', '{.}.*', '{.}.{srt,ass}', '**/{/.}.s?t']) {
    const { local } = await look('true {}', { in: [input] });
    assert.deepEqual(
      [local.files, local.items!.map((item) => filesOfItem(item).map(({ path }) => path))],
      [[], expected.map((names) => names.map((name) => join(cwd, name)))],
      input,
    );
  }
  assert.match((await look('true {}', { in: ['{}.srt'] })).warnings[0]!, /matches nothing/);
});

test('a pattern with a placeholder does not examine every file for every item', async () => {
  const items = Array.from({ length: 100 }, (_, at) => ({
    argument: `${1000 + at}.mp4`,
    number: at + 1,
  }));
  let reads = 0;
  const listing = items.map(({ argument }) => ({
    get name() {
      reads++;
      return argument;
    },
    isFile: () => true,
    isDirectory: () => false,
  }));
  const search = new PathSearch(tmpdir(), items);
  search.list = () => listing as unknown as Dirent[];
  for (const item of items) assert.equal((await search.find('*{.}*', item, true)).length, 1);
  assert.ok(reads < 10 * items.length, `${reads} names were read`);
});

test('warns of a shell script with CRLF line endings, however it is sent', async (t) => {
  const { cwd, look } = workspace(t);
  writeFileSync(join(cwd, 'd/go.sh'), 'echo done > result\r\n');
  for (const { warnings } of [
    await look('sh d/go.sh {}', { in: ['d/go.sh'] }),
    await look('sh {}', {}, ['d/go.sh']),
    await look('sh {}/go.sh', {}, ['d']),
  ])
    assert.match(warnings.join(), /^the input includes .*\(CRLF\).*: d\/go\.sh; /);
});
