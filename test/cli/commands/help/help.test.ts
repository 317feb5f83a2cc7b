/** Tests `skein help WORD` with the real declarations. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { declaredTopics } from '../../../../src/cli/commands/help/entries/declared-topics.ts';
import { qualifiedName } from '../../../../src/cli/commands/help/topic.ts';
import { TestBed } from '../../harness.ts';

/** Returns the first line of each entry, such as `retry (module key)`. */
function titlesIn(stdout: string): string[] {
  return stdout.match(/^\S+ \((?:module key|top-level key|node option|error code)\)$/gm) ?? [];
}

for (const [words, titles] of Object.entries({
  retry: ['retry (module key)'],
  'retry:': ['retry (module key)'],
  'retry.backoff': ['retry.backoff (module key)'],
  'retry backoff': ['retry.backoff (module key)'],
  backoff: ['retry.backoff (module key)'],
  'retry --help': ['retry (module key)'],
  env: ['env (module key)', 'env (top-level key)'],
  'pipeline.env': ['env (top-level key)'],
  name: ['name (module key)', 'name (top-level key)', '--name (node option)'],
  '-- --slots': ['--slots (node option)'],
  '--name': ['--name (node option)'],
  'params.type': ['params.NAME.type (top-level key)'],
  continue_on_error: ['continue-on-error (module key)'],
  slots: ['--slots (node option)'],
  '--slots=2': ['--slots (node option)'],
  SKEIN_NODE_MEMORY: ['--memory (node option)'],
  SKEIN_KEY: ['SKEIN_KEY (node option)'],
  NO_QUORUM: ['NO_QUORUM (error code)'],
  no_quorum: ['NO_QUORUM (error code)'],
}))
  test(`\`skein help ${words}\` prints ${titles.join(' and ')}`, async (t) => {
    const { code, stdout, stderr } = await new TestBed(t).run(['help', ...words.split(' ')]);
    assert.deepEqual([code, stderr, titlesIn(stdout)], [0, '', titles]);
  });

test('an entry has the facts of the declaration, the details of its file, and related topics', async (t) => {
  const bed = new TestBed(t);
  const help = async (word: string): Promise<string> => (await bed.run(['help', word])).stdout;
  assert.match(await help('retry'), /^Type: integer, map · Default: `1`/m);
  assert.match(await help('sandbox'), /^ +profile bwrap /m);
  assert.match(await help('slots'), /Environment: `SKEIN_SLOTS`/);
  assert.match(await help('memory'), /^Related topics: .*requires\.memory/m);
  assert.match(await help('mutex'), /^Related topics: limit$/m);
  assert.match(await help('env-file'), /^Related pages of the manual: .*secrets and approvals/m);
  assert.match(
    await help('NO_QUORUM'),
    /^Exit code: 3 · HTTP status: 503$[^]*^Restart the missing/m,
  );
});

test('every topic can be reached, and shows no markup or path of the manual [full]', async (t) => {
  const bed = new TestBed(t);
  for (const topic of declaredTopics()) {
    const { stdout } = await bed.run(['help', qualifiedName(topic)]);
    assert.deepEqual(titlesIn(stdout), [`${topic.name} (${topic.kind})`]);
    assert.doesNotMatch(stdout, /docs\/[\w/-]+\.md|<!--|^\s*```|^\|---|<sup>/m, topic.name);
  }
});

test('the help of a command names a topic of the same name, and how to reach it', async (t) => {
  const bed = new TestBed(t);
  const own = (await bed.run(['cache', '--help'])).stdout;
  assert.equal(
    (await bed.run(['help', 'cache'])).stdout,
    `${own}\nTopics of the same name:\n  # The module key \`cache\`\n  $ skein help module.cache\n`,
  );
  const { stdout } = await bed.run(['help', 'module.cache']);
  assert.deepEqual(titlesIn(stdout), ['cache (module key)']);
  assert.match((await bed.run(['help', 'schedule'])).stdout, /skein help pipeline\.on\.schedule$/m);
  assert.deepEqual(await bed.run(['help', 'doctor']), await bed.run(['doctor', '--help']));
});

for (const [word, advice] of Object.entries({
  retries: /did you mean retry\?/,
  timout: /did you mean timeout\b/,
  '--slot': /did you mean --slots\b/,
  quorum: /did you mean .*NO_QUORUM/,
  'retry.backof': /did you mean retry\.backoff\b/,
  caches: /did you mean cache, module\.cache\b/,
  stauts: /did you mean status\?/,
  '--logs': /Run `skein run --help`/,
  restart: /Run `skein stop`/,
  '': /unknown command or topic ''\n/,
}))
  test(`\`skein help '${word}'\` fails with advice`, async (t) => {
    const { code, stdout, stderr } = await new TestBed(t).run(['help', word]);
    assert.deepEqual([code, stdout], [2, '']);
    assert.match(stderr, advice);
  });
