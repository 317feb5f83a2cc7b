/**
 * Tests that the data of released versions loads completely. `test/protocol/released` has a data
 * directory of each (support/recorded.ts).
 */
import assert from 'node:assert/strict';
import { record, recordings, told, unpack } from '../support/recorded.ts';
import { scenario } from '../support/scenario.ts';

const [flag, commit] = process.argv.slice(2);
if (flag === '--record') await record(commit!);

for (const release of flag === '--record' ? [] : recordings()) {
  scenario(
    `loads all data from release ${release} and continues its unfinished runs`,
    {},
    async (cluster) => {
      const expected = unpack(release, cluster.dataDir('n0'));
      const attic = { args: ['--label', 'room=attic'], bootstrap: [] };
      const node = await cluster.launch('n0', attic);
      await cluster.ready();
      const { cellId, queuePaused } = await node.status();
      assert.deepEqual([cellId, queuePaused], [expected.cellId, null]);
      const { runs, blobs, logs } = expected;
      assert.ok(runs.length >= 6);
      assert.partialDeepStrictEqual(await told(node), { runs, blobs, logs });

      for (const [runId, said] of Object.entries(expected.live)) {
        await node.ask('POST', `/api/v1/runs/${runId}:resume`);
        const { phase, moduleList } = await cluster.final(runId, node);
        const last = moduleList.find(({ name }) => name === 'last');
        assert.deepEqual([phase, last?.values], ['succeeded', { said }]);
      }

      // Once more, when this version has written to it.
      node.kill('SIGTERM');
      await node.exited;
      const again = await cluster.launch('n0', attic);
      await cluster.ready();
      const after = await told(again);
      assert.equal(after.runs.length, runs.length + Object.keys(expected.live).length);
      const known = new Set(runs.map(({ runId }) => runId));
      assert.partialDeepStrictEqual(
        { ...after, runs: after.runs.filter(({ runId }) => known.has(runId)) },
        { runs, blobs, logs },
      );
    },
  );
}
