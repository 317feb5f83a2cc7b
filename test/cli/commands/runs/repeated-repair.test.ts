/** Types `skein runs rerun --failed` again, against one real node. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'node:test';
import { startNode } from '../../../docs/support/cluster-of-one.ts';
import { TestBed } from '../../harness.ts';

test('a repeated repair prints the earlier one, and skips a run that is gone [full]', async (t) => {
  const bed = new TestBed(t);
  await startNode(t, bed.env);
  const skein = async (command: string, expected = 0): Promise<{ id: string; stderr: string }> => {
    const { code, stdout, stderr } = await bed.run(command.split(' '), { now: Date.now });
    assert.equal(code, expected, `${command}: ${stdout}${stderr}`);
    return { id: stdout.trim(), stderr };
  };
  const gate = join(bed.home, 'gate');
  writeFileSync(join(bed.home, 'p.yaml'), `modules: { a: { run: "test -e '${gate}'" } }`);
  const fail = async (): Promise<string> => {
    const { id } = await skein('run p.yaml --detach');
    await skein(`runs wait ${id}`, 1);
    return id;
  };
  const [repaired, gone] = [await fail(), await fail()];
  writeFileSync(gate, '');
  const { id: repair } = await skein(`runs rerun ${repaired} --failed --detach`);
  assert.equal((await skein(`runs rerun ${repaired} --failed --detach`)).id, repair);

  await skein(`runs rm ${gone}`);
  const again = await skein(`runs rerun ${repaired} ${gone} --failed --detach`);
  assert.equal(again.id, '');
  assert.match(again.stderr, /^Skipped 1 run that the cluster no longer has\.\nSubmitted 0 reruns/);
  await skein(`runs rerun ${repaired} zzzzzz --failed --detach`, 2);
  await skein(`runs rerun ${repaired} ${gone} --detach`, 2);
});
