/**
 * A run that `--skip-unplaceable` has reduced is in progress during a partition and a merge. Its
 * release must not start on either side, and its `always()` report must run.
 */
import { ALL_STATUSES_MASK } from '../../../src/core/cell/spec/limits.ts';
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import { FAILURE } from '../../../src/core/cell/state/conditions.ts';
import { skipUnplaceable } from '../../../src/pipeline/placement/skip-unplaceable.ts';
import { modulesOf } from '../../workload/modules.ts';
import { merge, pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';

const NOTHING = { memory: 0, gpus: [], tools: {}, labels: {}, functions: [] };
const WORKER = { version: '1', capabilities: { os: 'linux', arch: 'x64', slots: 2, ...NOTHING } };

function releaseBehindWindows(): ModuleSpec[] {
  const [linux, windows, release, report] = modulesOf(4, { kind: 'ok', durationMs: 20_000 });
  const unlessFailed = { text: '!failure()', under: ALL_STATUSES_MASK & ~FAILURE, open: false };
  const always = { text: 'always()', under: ALL_STATUSES_MASK, open: false };
  return [
    linux!,
    { ...windows!, requires: { ...windows!.requires, os: ['win32'] } },
    { ...release!, needs: [0, 1], effectful: true, condition: unlessFailed },
    { ...report!, needs: [2], condition: always },
  ];
}

export const skippedApart: Scenario = {
  name: 'skipped-apart',
  description:
    'a release behind an unplaceable module stays skipped through a partition and a merge',
  proof: { argument: 'Without the hold-back, `!failure()` is true and the release succeeds.' },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const modules = releaseBehindWindows();
    const spec = { name: 'drill', params: {}, env: {}, modules, bundles: {} };
    const key = scene.submitRun(skipUnplaceable(spec, [WORKER]), { node: first });
    scene.run(1000);
    partition(scene, second);
    scene.run(25_000);
    merge(scene);
    scene.demandSuccess(key, 90_000);
    const phases = scene
      .runOf(key)!
      .modules.map(({ phase }) => phase)
      .join(' ');
    scene.demand(
      'L2',
      phases === 'succeeded skipped skipped succeeded',
      `the phases are ${phases}`,
    );
  },
};
