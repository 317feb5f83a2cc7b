/** A failed run is resumed while its leader is lost, and the request reaches two nodes. */
import { runsOfKey } from '../../../src/core/cell/state/requests/duplicates.ts';
import type { RunRecord } from '../../../src/core/cell/state/state.ts';
import { chain } from '../apart.ts';
import type { Scenario } from '../scenario.ts';

export const resumeAfterFailure: Scenario = {
  name: 'resume-after-failure',
  description: 'a resumed run repeats only the failed module, even across a change of leader',
  proof: {
    argument: 'Without the reuse of earlier results, the resumed run executes all modules.',
  },
  scenery: { nodes: 3 },
  play(scene) {
    const [leader, second, third] = scene.three();
    const modules = chain(100, 100, 100).map((module) => ({ ...module, effectful: true }));
    const broken = { ...modules[2]!, action: { type: 'run', command: 'fail 100' } } as const;
    const first = scene.submit(modules.with(2, broken));
    scene.until('the failure', () => scene.runOf(first)?.phase === 'failed', 30_000);
    const resumes = {
      run: scene.runIdOf(first)!,
      modules: [0, 1].map((module) => ({ module, earlier: module, forced: false })),
    };
    const spec = { name: 'drill', params: {}, env: {}, bundles: {}, modules, resumes };
    scene.crash(leader, 'power');
    const key = scene.submitRun(spec, { node: second });
    scene.submitRun(spec, { node: third, key });
    scene.demandSuccess(key, 60_000);
    const executions = scene.executionsOf(key).length;
    scene.demand('S18', executions === 1, `the resumed run had ${executions} executions, not 1`);

    // Without the earlier run, a resume refuses to repeat its effects, and so must a rerun of that.
    // The leader's check would refuse this spec, unless the run was removed just after it.
    const replica = scene.replica(scene.leader);
    const requestKey = 'without-earlier-run';
    const refused = (): RunRecord | undefined => runsOfKey(replica.state, requestKey)[0];
    replica.propose({
      type: 'submit',
      now: replica.stamp(),
      requestKey,
      spec: {
        ...spec,
        modules: modules.slice(0, 1),
        resumes: { run: 'gone-cell', modules: resumes.modules.slice(0, 1) },
      },
    });
    scene.until('the refusal', () => refused()?.phase === 'failed', 10_000);
    const run = refused()!.number;
    replica.propose({
      type: 'rerun',
      now: replica.stamp(),
      run,
      requestKey: 'again',
      failedOnly: true,
      modules: [],
    });
    scene.run(500);
    scene.demand(
      'S18',
      !scene.replica(second).state.requests.has('again'),
      'a rerun may repeat an effect',
    );
  },
};
