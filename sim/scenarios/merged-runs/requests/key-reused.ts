/** The key of a cancelled run is forgotten, and then used for a new request. */
import { apply } from '../../../../src/core/cell/cell.ts';
import { fromSections, toSections } from '../../../../src/core/cell/snapshot/snapshot.ts';
import { answeredRun } from '../../../../src/core/cell/state/requests/requests.ts';
import { chain, send } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';

export const keyReused: Scenario = {
  name: 'key-reused',
  description: 'a cancel does not apply to a later request that reuses its forgotten key',
  proof: { mutants: ['reused-key-is-duplicate'], invariants: ['S107'] },
  scenery: { nodes: 1 },
  play(scene) {
    const node = scene.newLeader();
    const key = scene.submit(chain(5000));
    scene.run(500);
    const { number, spec } = scene.runOf(key)!;
    send(scene, node, { type: 'cancel', run: number, reason: '' });
    // Evicting the key would take 10,000 runs, so a copy of the state drops it directly.
    const { state } = scene.replica(node);
    const { header, runs } = toSections(state);
    const copy = fromSections(
      header,
      runs.map(({ encode }) => encode()),
      state.hooks,
    );
    copy.requests.delete(key);
    apply(copy, copy.appliedIndex + 1, {
      type: 'submit',
      now: copy.now,
      requestKey: key,
      spec,
    });
    scene.demand(
      'S107',
      answeredRun(copy, key)?.phase === 'queued',
      'the new request was cancelled',
    );
  },
};
