/** Which paths of a command may be half-written results on a share. */
import assert from 'node:assert/strict';
import test from 'node:test';
import {
  checkKeptFiles,
  shareResultsOf,
  testedAmong,
} from '../../../../src/cli/commands/exec/share-results.ts';

test('lists the paths on a share that a command names through its item', () => {
  const cases: readonly (readonly [script: string, path: string | undefined])[] = [
    ['ffmpeg -n -i {} {.}.mp4 && rm {}', '{.}.mp4'],
    ['test -e {}.gz || gzip -k {}', '{}.gz'],
    ['encode -o{.}.mp4 {}', '{.}.mp4'],
    ['encode {} > "{//}/small/{/.} (720p).mp4"', '{//}/small/{/.} (720p).mp4'],
    ['out={.}.mp4; encode {} "$out"', '{.}.mp4'],
    ['encode {} "$SKEIN_ITEM_STEM.mp4"', '{.}.mp4'],
    ['encode {} "$OUT/{/.}.mp4"', '/mnt/nas/out/{/.}.mp4'],
    ['encode {} share:nas/out/{/.}.mp4', 'share:nas/out/{/.}.mp4'],
    ['cp -n {} /mnt/nas/out/', '/mnt/nas/out/{/}'],
    ['encode {} {/.}.mp4; echo {.}.mp4', undefined],
  ];
  const env = new Map([['OUT', '/mnt/nas/out']]);
  for (const [script, path] of cases)
    assert.equal(shareResultsOf({ words: [script], isShell: true, env }).paths[0], path, script);
  const words = ['cd {//} && encode {/} {/.}.mp4'];
  assert.ok(shareResultsOf({ words, isShell: true, env }).paths.includes('{//}/{/.}.mp4'));
});

function scriptOf(script: string): Parameters<typeof shareResultsOf>[0] {
  return { words: [script], isShell: true, env: new Map() };
}

test('leaves a file that the command touches or locks, and otherwise only tests', () => {
  for (const script of [
    'test -e {.}.sent || { send {} && touch {.}.sent; }',
    'if [ ! -f "{.}.sent" ]; then send {}; /usr/bin/touch {//}/{/.}.sent; fi',
    'm={.}.sent; [[ $m -nt {} ]] || { send {} && touch "$m"; }',
    'if [[ -f {} && ! -f {.}.sent ]]; then send {} && touch {.}.sent; fi',
    '[[ ! -s {} || -e {.}.sent ]] || { send {} && : > {.}.sent; }',
    'test -e {.}.sent || { send {} && touch {.}.sent; }; work {} && rm -f {.}.sent',
    "flock {.}.lock -c 'test -e {.}.sent || { send {} && touch {.}.sent; }'",
    "flock {.}.lock sh -c 'test -e {.}.sent || { send {} && touch {.}.sent; }'",
    'flock -w 5 {.}.lock send {}',
    'flock {.}.lock -c true',
    'exec 9>{.}.lock; flock -n 9 && send {}',
    '(flock -w 5 200; send {}) 200>> {.}.lock',
  ]) {
    const markers = script.includes('.sent')
      ? [{ path: '{.}.sent', isKept: false, results: [] }]
      : [];
    assert.deepEqual(
      shareResultsOf(scriptOf(script)),
      { paths: [], markers, continued: [] },
      script,
    );
  }
});

test('follows the parameters of `sh -c`, unless the script may pass them on', () => {
  const resultsOf = (script: string) =>
    shareResultsOf({
      words: ['sh', '-c', script, '_', '{}', '{.}.x'],
      isShell: false,
      env: new Map(),
    });
  const marking = 'set -euo pipefail; [ -e "$2" ] || { send "$1" && touch "$2"; }';
  assert.deepEqual(resultsOf(marking), {
    paths: [],
    markers: [{ path: '{.}.x', isKept: false, results: [] }],
    continued: [],
  });
  for (const script of [
    'work "$1" "$2"; touch "$2"',
    'work "$@"; touch "$2"',
    'work "$1"',
    'set -- "$2"; work "$1"; touch "$2"',
  ])
    assert.deepEqual(resultsOf(script).paths, ['{.}.x'], script);
});

test('names the renamed files that the command tests, since they may be markers', () => {
  const command = scriptOf('test -e {.}.sent || { send {} {.}.log && date > {.}.sent; }');
  assert.deepEqual(testedAmong(command, shareResultsOf(command).paths), ['{.}.sent']);
});

test('pairs a marker with the results that are written between its test and its touch', () => {
  const command = scriptOf(
    'scan {} {.}.a; test -e {.}.done || { encode {.}.a {.}.b && touch {.}.done; }; pack {.}.b {.}.c',
  );
  const paths = ['{.}.a', '{.}.c'];
  const markers = [{ path: '{.}.done', isKept: false, results: ['{.}.b'] }];
  assert.deepEqual(shareResultsOf(command), { paths, markers, continued: [] });
  for (const step of ['flac {} && test -s {.}.b', 'encode {} {.}.b']) {
    const dated = scriptOf(`test -e {.}.done || { ${step} && date > {.}.done; }`);
    assert.deepEqual(shareResultsOf(dated, ['{.}.done']), {
      paths: [],
      markers: [{ ...markers[0], isKept: true }],
      continued: [],
    });
  }
});

test('lists a file that may be half written, even if it is also tested, touched or resumed', () => {
  for (const script of [
    'ffmpeg -n -i {} {.}.out && rm {}',
    'ffmpeg -n -i {} {.}.out -loglevel error && touch {.}.done && rm {}',
    'test -e {.}.out || flac {} && rm {}',
    'test -e {.}.out || work {} > {.}.out',
    'test -e {.}.out || { touch {.}.out; work {} >> {//}/{/.}.out; }',
    'test -e {.}.out || { flac {} && touch -r {} {.}.out; } && rm {}',
    'test -e {.}.out || ./touch {.}.out',
    'flock {.}.lock ffmpeg -n -i {} {.}.out',
    'flock {.}.out ffmpeg -n -i {} {.}.out',
    "flock {.}.lock -c 'ffmpeg -n -i {} {.}.out && touch {.}.out'",
    "sh -c 'test -e {.}.out || flac {}' && rm {}",
    "work {} > {.}.out; sh -c 'touch {.}.out'",
    '[[ -s {} && $(work {} {.}.out) = ok ]] && touch {.}.out',
    '[[ -s {} ]] && work {} {.}.out && touch {.}.out',
    'work --fast true > {.}.out',
    'test -e {.}.out || flac {} || rm -f {.}.out',
    'time -o {.}.out work {}',
    'exec 9>{.}.out; flock 9; work {} >&9',
    'exec 8>{.}.out 9>{.}.lock; flock 9; work {}',
    'ffmpeg -n -i {} {.}.out && upload --resume {.}.out && rm {}',
    'work --no-resume {.}.out',
    'work --statement {.}.out',
    'work --state=new {.}.out',
  ])
    assert.deepEqual(
      shareResultsOf(scriptOf(script)),
      { paths: ['{.}.out'], markers: [], continued: [] },
      script,
    );
});

test('pairs no result with a marker that appears before the result is finished', () => {
  for (const script of [
    'test -e {.}.log || echo header > {.}.log; ffmpeg -n -i {} {.}.out 2>> {.}.log && rm {}',
    'test -e {.}.log || { rm -f {.}.out; touch {.}.log; }; test -e {.}.out || flac {} && rm {}',
  ])
    assert.deepEqual(shareResultsOf(scriptOf(script), ['{.}.log']).paths, ['{.}.out'], script);
});

test('leaves the value of an option that names state', () => {
  for (const script of [
    'test -e {.}.out || train --checkpoint {.}.ckpt {} {.}.out',
    'train --state-file={.}.ckpt && ffmpeg -n -i {} {.}.out',
    'train --save {.}.ckpt --resume {.}.ckpt > {.}.out',
    'test -e {.}.ckpt && train --resume_from_checkpoint {.}.ckpt; export-model {.}.ckpt {.}.out',
  ]) {
    const expected = { paths: ['{.}.out'], markers: [], continued: [] };
    assert.deepEqual(shareResultsOf(scriptOf(script)), expected, script);
  }
});

test('pairs the results that a program may continue with its checkpoint', () => {
  for (const script of [
    'embed {} --checkpoint {.}.ckpt --out {.}.out',
    'embed {} --checkpoint {.}.ckpt >> {.}.out',
  ]) {
    const continued = [{ path: '{.}.out', checkpoints: ['{.}.ckpt'], markers: [] }];
    const expected = { paths: [], markers: [], continued };
    assert.deepEqual(shareResultsOf(scriptOf(script)), expected, script);
  }
});

test('leaves the files of --keep-file, and refuses one that the command does not name', () => {
  const command = scriptOf('work --state {.}.db > {.}.out && cd {//} && date >> {/.}.log');
  for (const log of ['{.}.log', '{/.}.log', '{//}/{/.}.log']) {
    const kept = [log, '{.}.db'];
    checkKeptFiles(command, kept);
    const expected = { paths: ['{.}.out', '{//}'], markers: [], continued: [] };
    assert.deepEqual(shareResultsOf(command, kept), expected, log);
  }
  assert.throws(() => checkKeptFiles(scriptOf('work {} >> {.}.log'), ['a.log']), {
    code: 'OPTION_INVALID',
    message: /--keep-file a\.log is not a path/,
    data: { hint: 'Write it as the command does. Skein may rename only {.}.log.' },
  });
});
