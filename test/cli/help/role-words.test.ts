/** Checks that the role commands and flags of other systems get an error that names the equivalent. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { refuseRoleWords } from '../../../src/cli/help/role-words.ts';
import { TestBed } from '../harness.ts';

const JOIN = 'skein --bootstrap HOST:9000';

test('master/worker-style commands and flags exit with code 2 and suggest the Skein equivalent', async (t) => {
  const bed = new TestBed(t);
  for (const [words, equivalent] of [
    ['orchestrator', 'skein --http-port PORT'],
    ['orchestrator 5000', 'skein --http-port 5000'],
    ['master --port 8080', 'skein --http-port PORT'],
    ['worker', JOIN],
    ['worker http://localhost:8080 worker1 9000', JOIN],
    ['worker --master http://localhost:8080', JOIN],
    ['agent --register', JOIN],
    ['--register --master https://localhost:8080', JOIN],
    ['up --name a --master=https://localhost:8080', JOIN],
    ['--allow-master-as-worker', '--slots 0'],
    ['--poll-interval 10s', '--profile'],
    ['--heartbeat-interval 30s', '--profile'],
    ['--port 8080', '--http-port'],
    ['--api-key=hunter2', 'SKEIN_HTTP_TOKEN'],
  ] as const) {
    const { code, stderr } = await bed.run(words.split(' '));
    assert.equal(code, 2, words);
    assert.ok(stderr.includes(equivalent) && !stderr.includes('hunter2'), `${words}: ${stderr}`);
  }
});

test('role names such as "worker" are accepted in other commands and as argument values', () => {
  for (const words of [
    'worker list',
    'worker --help',
    'worker remove a.example',
    'exec -- agent --master x',
    '--name master',
  ])
    assert.doesNotThrow(() => refuseRoleWords(words.split(' ')), words);
});
