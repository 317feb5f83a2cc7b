import type { StageSetup, Stage } from '../runner/stage.ts';

/**
 * A drill is a short test script that runs on a formed cluster. It passes normally, and must fail
 * when a mutant (a deliberately injected bug) disables the protocol rule that it tests.
 */
export interface Drill {
  readonly scenery: StageSetup;
  readonly play: (stage: Stage) => void;
}
