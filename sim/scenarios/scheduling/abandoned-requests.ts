/**
 * A leader is cut off from its two followers while clients submit to it. The cell that it founds
 * for a later client has neither the runs of clients that hung up, nor an effectful run that the
 * followers may have received.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';
import { demandOneCell } from '../two-clusters.ts';

export const abandonedRequests: Scenario = {
  name: 'abandoned-requests',
  description: 'requests that a cut-off leader never answered stay out of the cell that it founds',
  proof: {
    mutants: [
      'abandoned-request-carried',
      'unanswered-run-accepted-again',
      'uncommitted-entries-inherited',
    ],
    invariants: ['S21'],
  },
  scenery: { nodes: 3, takeover: 'two' },
  play(scene) {
    const [leader] = scene.three();
    const { process, runtime } = leader.incarnation!;
    const finished = [false, true].map((effectful) => {
      const key = scene.submit(modulesOf(1, { kind: 'ok', durationMs: 10 }, { effectful }));
      const requestKey = effectful ? 'rerun in doubt' : 'harmless rerun';
      return { requestKey, run: scene.demandSuccess(key, 5000).number };
    });
    const keys = new Set<string>();
    const gone = new Set<string>();
    const submit = (key: string, effectful: boolean): void => {
      const modules = modulesOf(1, { kind: 'ok', durationMs: 10 }, { effectful });
      const spec = { name: key, params: {}, env: {}, bundles: {}, modules };
      keys.add(key);
      process.run(() =>
        runtime.submit(
          spec,
          key,
          () => undefined,
          undefined,
          () => gone.has(key),
        ),
      );
    };
    const rerunBoth = (): void => {
      for (const one of finished) {
        keys.add(one.requestKey);
        process.run(() =>
          runtime.rerun({ ...one, failedOnly: false, modules: [] }, () => undefined),
        );
      }
    };
    scene.isolate(leader);
    rerunBoth();
    submit('appended', false);
    submit('in doubt', true);
    submit('harmless', false);
    scene.run(10_000);
    submit('queued', true);
    submit('waiting', true);
    gone.add('appended').add('queued');
    scene.demandTakeover(leader);
    submit('in doubt', true);
    rerunBoth();
    scene.run(3000);
    const accepted = [...keys].filter((key) => scene.replica(leader).state.requests.has(key));
    scene.demand(
      'S21',
      accepted.join() === 'harmless rerun,harmless,waiting',
      `the new cell accepted: ${accepted.join(', ')}`,
    );
    scene.healAll();
    demandOneCell(scene);
  },
};
