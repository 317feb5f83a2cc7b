/** Runs one scenario with one seed. */
import type { Cluster, Violation } from '../cluster.ts';
import { ScriptEnded, type StageInit } from '../runner/stage.ts';
import { Scene } from './scene.ts';
import type { Scenario } from './scenario.ts';

export interface Played {
  readonly violation: Violation | undefined;
  readonly cluster: Cluster;
}

/**
 * @param init The seed and the mutants. The mutants are enabled only after the cluster has formed.
 * @param attach Called with the cluster before any node starts.
 * @param formed Called with the cluster just before the script begins.
 */
export function playScenario(
  scenario: Scenario,
  init: StageInit,
  attach: (cluster: Cluster) => void = () => {},
  formed: (cluster: Cluster) => void = () => {},
): Played {
  const mutants = new Set<string>();
  const scene = new Scene({ ...init, mutants }, scenario.scenery);
  const { cluster } = scene;
  attach(cluster);
  try {
    scene.form();
    for (const mutant of init.mutants) mutants.add(mutant);
    cluster.line('world', `${scenario.name}: ${scenario.description}`);
    formed(cluster);
    scenario.play(scene);
  } catch (error) {
    if (!(error instanceof ScriptEnded)) throw error;
  }
  return { violation: cluster.violation, cluster };
}
