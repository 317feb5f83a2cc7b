/** Runs a mutant's drill with successive seeds until a checker reports a violation. */
import type { Violation } from '../cluster.ts';
import type { Drill } from './drill.ts';
import { drills, type DrillName } from './drills.ts';
import type { Hunt } from './hunts.ts';
import { playScenario } from '../scenarios/play.ts';
import type { Scenario } from '../scenarios/scenario.ts';
import { ScriptEnded, Stage, type StageInit } from '../runner/stage.ts';

export interface Found extends Violation {
  readonly seed: string;
  /** Number of seeds tried, including this one. */
  readonly tried: number;
}

/** Runs a drill and returns its first violation, if any. */
export function playDrill(name: DrillName, init: StageInit): Violation | undefined {
  const drill: Drill | Scenario = drills[name];
  if ('proof' in drill) return playScenario(drill, init).violation;
  const stage = new Stage(init, drill.scenery);
  try {
    stage.form();
    drill.play(stage);
  } catch (error) {
    if (!(error instanceof ScriptEnded)) throw error;
  }
  return stage.cluster.violation;
}

/** Runs the mutant's drill once with this seed. */
export function playHunt(
  { mutant, partner, drill }: Hunt,
  seed: string,
  print?: (line: string) => void,
): Violation | undefined {
  const mutants = new Set([mutant, ...(partner === undefined ? [] : [partner])]);
  return playDrill(drill, { seed, mutants, ...(print === undefined ? {} : { print }) });
}

/** Runs the drill without the mutant. It must pass, or the drill proves nothing. */
export function playControl({ partner, drill }: Hunt, seed: string): Violation | undefined {
  return playDrill(drill, { seed, mutants: new Set(partner === undefined ? [] : [partner]) });
}

/** Tries the seeds in order and returns the first violation. */
export function hunt(row: Hunt, seeds: Iterable<string>): Found | undefined {
  let tried = 0;
  for (const seed of seeds) {
    tried += 1;
    const violation = playHunt(row, seed);
    if (violation !== undefined) return { ...violation, seed, tried };
  }
  return undefined;
}
