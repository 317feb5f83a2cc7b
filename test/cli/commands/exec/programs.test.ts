/** Which programs a command of `skein exec` needs on its node. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { programsOf } from '../../../../src/cli/commands/exec/programs.ts';

test('finds the programs of a command, behind wrappers and in shell scripts', () => {
  const cases: readonly (readonly [command: string | string[], programs: string])[] = [
    [['flac', 'best', '{}'], 'flac'],
    [['nice', '-n', '19', 'timeout', '5m', '7z', 'a'], 'nice timeout 7z'],
    [['./convert.sh', 'flac'], ''],
    [['{}'], ''],
    [['env', 'PATH=/opt/bin', 'flac'], ''],
    [['sh', '-c', 'flac {}'], 'sh flac'],
    ['cd in && LANG=C flac -dc {} | lame - {.}.mp3; echo "oggenc"', 'flac lame'],
    ['command -v flac || ./own/lame', ''],
    ['if command -v pigz > /dev/null; then pigz {}; else gzip {}; fi', 'gzip'],
    ['pip install yt-dlp && yt-dlp {}', 'pip'],
    ['mkdir flac && flac {}', 'mkdir flac'],
    ['convert() { magick "$@"; }; convert {}', 'magick'],
    ['flac -d {}; . /opt/venv/bin/activate; whisper {}', 'flac'],
    ['module load bio; samtools index {}', ''],
    ['PATH+=:/opt/bin; flac {}', ''],
    [['bash', '-lc', 'flac {}'], 'bash'],
    [['timeout', '-s', 'KILL', '5m', 'flac'], 'timeout flac'],
    [['sudo', '-u', 'media', 'flac', '{}'], 'sudo'],
    [['nice', 'sudo', 'sh', '-c', 'smartctl -a {}'], 'nice sudo'],
    ['sudo nice smartctl -j {} | jq .', 'sudo jq'],
    [['./timeout', '5', 'flac'], ''],
    [['/usr/bin/env', 'flac'], 'flac'],
    [['taskset', '-c', '0-3', 'flock', '-w', '5', 'lock', 'flac'], 'taskset flock flac'],
    [['ssh', 'nas', 'sh', '-c', 'flac {}'], 'ssh'],
    ['ls | xargs -I % -P4 stdbuf -oL flac %', 'ls xargs stdbuf flac'],
    ['if test -s {}; then flac {}; else lame {}; fi', 'flac lame'],
  ];
  for (const [command, programs] of cases) {
    const found = programsOf({ words: [command].flat(), isShell: typeof command === 'string' });
    assert.equal(found.join(' '), programs);
  }
});
