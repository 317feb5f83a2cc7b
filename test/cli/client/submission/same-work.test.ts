/** `skein run` points out an unfinished run of the same work. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { fourModulesYaml, TestBed } from '../../harness.ts';

test('`skein run` warns only while a run with the same modules and parameters is in progress', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const stderrOf = async (stdin: string, ...flags: string[]): Promise<string> => {
    const id = `7f0${api.submitted.length + 1}`;
    const running = bed.start(['run', '-', ...flags], { stdin });
    await running.saw(new RegExp(id));
    api.play(id);
    const { code, stderr } = await running.done;
    assert.equal(code, 0);
    return stderr;
  };
  await bed.run(['run', '-', '--detach'], { stdin: fourModulesYaml });
  assert.match(
    await stderrOf(fourModulesYaml),
    /run 7f01 of the same work .*runs cancel 7f01.*runs cancel 7f02.*runs watch 7f01/,
  );
  assert.doesNotMatch(await stderrOf(fourModulesYaml, '-p', 'crf=1'), /same work/);
  assert.doesNotMatch(await stderrOf(fourModulesYaml.replace('fetched', 'other')), /same work/);
  api.play('7f01');
  assert.doesNotMatch(await stderrOf(fourModulesYaml), /same work/);
});
