/** Which paths of a command may be half-written results on a share. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { shareResultsOf } from '../../../../src/cli/commands/exec/share-results.ts';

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
    assert.equal(shareResultsOf({ words: [script], isShell: true, env })[0], path, script);
  const words = ['cd {//} && encode {/} {/.}.mp4'];
  assert.ok(shareResultsOf({ words, isShell: true, env }).includes('{//}/{/.}.mp4'));
});
