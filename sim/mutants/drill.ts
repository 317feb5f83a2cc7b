import type { StageSetup, Stage } from '../runner/stage.ts';

/**
 * A short script on a formed cluster. It passes unless a mutant disables a rule that it depends on.
 */
export interface Drill {
  readonly scenery: StageSetup;
  readonly play: (stage: Stage) => void;
}
