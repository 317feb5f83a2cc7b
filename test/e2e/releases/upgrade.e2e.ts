/**
 * A cluster of the last release is upgraded one node at a time, with runs in progress. Earlier
 * releases are in stopped-upgrade.e2e.ts.
 */
import assert from 'node:assert/strict';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import type { AcceptedJson } from '../../../src/http/views/runs.ts';
import { LAST_RELEASE } from '../../protocol/releases.ts';
import { HeldRun } from '../support/held-run.ts';
import { released } from '../support/released.ts';
import { scenario } from '../support/scenario.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { assertOnlyWorks, replace, upgradeUnderLoad } from '../support/upgrade.ts';

const { commit, level } = LAST_RELEASE;
const { program, skip } = released(commit);

/** More submissions would only take the CPU from the nodes that are starting. */
const LIGHT = { pauseMs: 1500 };

/** The release compiles this and runs `first`. The approval holds `last` until after the upgrade. */
const pipeline = `modules:
  first:
    run: echo file > note; echo word=value >> "$SKEIN_OUTPUT"
    outputs: { note: note }
  gate: { needs: first, wait: approval }
  last:
    needs: [first, gate]
    inputs: { NOTE: '\${{ needs.first.outputs.note }}' }
    run: echo "read=$(cat "$NOTE") \${{ needs.first.outputs.word }}" >> "$SKEIN_OUTPUT"
`;

scenario(
  `a three-node cluster survives a rolling upgrade from the last release, ${commit}`,
  // With the short sessions of the profile `test`, a busy host makes modules run again.
  { size: 3, profile: 'default', program, skip },
  async (cluster, step) => {
    const { status, body } = await cluster
      .node('n0')
      .ask('POST', '/api/v1/runs', { pipeline }, {}, PATIENCE_MS);
    assert.equal(status, 202, JSON.stringify(body));
    const { runId } = body as AcceptedJson;
    await cluster.run(runId, 'has begun', ({ modules }) => modules.succeeded === 1);

    await step('every module runs once despite long modules and active clients', () =>
      upgradeUnderLoad(cluster, program, LIGHT),
    );

    await step('a run that the release began finishes with its values and artifacts', async () => {
      const path = `/api/v1/runs/${runId}/modules/gate:approve`;
      assert.equal((await cluster.node('n0').ask('POST', path, {})).status, 200);
      const { phase, moduleList } = await cluster.final(runId);
      const last = moduleList.find(({ name }) => name === 'last');
      assert.deepEqual([phase, last?.values], ['succeeded', { read: 'file value' }]);
    });

    if (LEVEL > level)
      await step('the cluster raises its level, and admits the release only as a worker', () =>
        assertOnlyWorks(cluster, program),
      );
    else
      await step('the level is unchanged, so a voter can return to the release', async () => {
        const old = await replace(cluster, await cluster.leader(), program);
        const held = await HeldRun.begin(cluster, old);
        await held.end(old);
        assert.equal((await old.status()).node.phase, 'member');
        await cluster.check();
      });
  },
);
