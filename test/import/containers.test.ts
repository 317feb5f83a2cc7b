import assert from 'node:assert/strict';
import { test } from 'node:test';
import { containerOf, needsImage } from '../../src/import/containers.ts';

test('a simple script that uses a base image is imported without a container', () => {
  for (const script of [
    'echo "it\'s ${{ params.x }}; curl" >> "$MARKS/file" 2>&1 # curl',
    'for n in 1 2; do\n  if [ "$n" = 1 ]; then X=1 echo $((n + 1)); fi\ndone',
    'echo "$(date)" | tee out/a.txt > /dev/null && echo https://example.com',
  ])
    assert.equal(needsImage('alpine:3.20', [script]), false, script);
});

test('an imported script keeps its image if it uses non-standard programs, absolute paths or unknown syntax', () => {
  for (const script of [
    'apk add git',
    'echo a && ./build.sh',
    'if true; then X=1 make; fi',
    'echo "$(curl example.com)"',
    'echo `make`',
    '> log make',
    '$COMMAND',
    '${{ matrix.command }}',
    'cat /etc/os-release',
    'echo a >"/tmp/a"',
    'cd ..',
    'touch ~/.profile',
    'rm -r "$DIR"/*',
    'echo a | xargs make',
    "echo 'unclosed",
  ])
    assert.equal(needsImage('debian', [script]), true, script);
  assert.equal(needsImage('alpine', ['mkdir "$DIR"'], ['/data']), true);
  for (const image of ['node:22', 'alpine/git', 'example.com/alpine'])
    assert.equal(needsImage(image, ['echo a']), true, image);
});

test('an imported container runs as root unless its options specify a user', () => {
  assert.deepEqual(containerOf('node'), { image: 'node', options: '--user root' });
  assert.deepEqual(containerOf('node', '--user=0'), { image: 'node', options: '--user=0' });
});
