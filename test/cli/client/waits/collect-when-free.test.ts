/** Tests how long `skein blob gc --wait` waits, and what it says if files stay. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { collectWhenFree } from '../../../../src/cli/client/waits/collect-when-free.ts';

const until = new Date(600_000).toISOString();
const held = (reason: string, runId = '8a2c-cd') => ({
  reason,
  runId,
  name: '',
  bytes: 500,
  until,
});

/** @param reports What each collection frees and leaves. The last one repeats. */
async function collectWith(...reports: [number, ...object[]][]) {
  const waits: number[] = [];
  let stderr = '';
  const io = {
    now: () => waits.reduce((sum, ms) => sum + ms, 0),
    stderr: { write: (text: string) => (stderr += text) },
  };
  const collect = async () => {
    const [freedBytes, ...holdings] = reports[waits.length] ?? reports.at(-1)!;
    return { nodes: [{ nodeId: 'a', name: 'desk', freedBytes, holdings }] };
  };
  const { nodes } = await collectWhenFree(
    io as never,
    collect as never,
    async (ms) => void waits.push(ms),
  );
  return { waits, freed: nodes[0]!.freedBytes, warns: stderr.includes('warning:') };
}

test('does not wait for runs that are retained', async () => {
  assert.deepEqual(await collectWith([7, held('retained-run')]), {
    waits: [],
    freed: 7,
    warns: false,
  });
});

test('waits until the protection ends, but not for runs that were deleted meanwhile', async () => {
  const result = await collectWith([7, held('deleted-run')], [500, held('deleted-run', 'other')]);
  assert.deepEqual(result, { waits: [601_000], freed: 507, warns: false });
});

test('collects again if the files expired just after a collection', async () => {
  const result = await collectWith([0, held('deleted-run')], [0, held('expired')], [500]);
  assert.deepEqual(result, { waits: [601_000, 20_000], freed: 500, warns: false });
});

test('gives up with a warning if the files remain in use', async () => {
  const result = await collectWith([0, held('deleted-run')], [0, held('in-transit')]);
  assert.deepEqual(result, { waits: [601_000, 20_000, 120_000], freed: 0, warns: true });
});

test('warns if the files now stay for another reason', async () => {
  const result = await collectWith([0, held('deleted-run')], [0, held('unreferenced', '')]);
  assert.deepEqual(result, { waits: [601_000], freed: 0, warns: true });
});
