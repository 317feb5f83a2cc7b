import type { Invariant } from '../checkers/checker.ts';
import type { StageSetup } from '../runner/stage.ts';
import type { Scene } from './scene.ts';

/**
 * A scripted failure, often taken from another system's bug report, that a healthy cluster must
 * survive. All checkers run, and the script adds its own assertions.
 */
export interface Scenario {
  /** The scenario's name, which matches its file name. */
  readonly name: string;
  /** One-line description for `--list`. */
  readonly description: string;
  /**
   * Evidence that the scenario can fail: mutants that make it violate one of these invariants, or a
   * written argument.
   */
  readonly proof:
    | { readonly mutants: readonly string[]; readonly invariants: readonly Invariant[] }
    | { readonly argument: string };
  readonly scenery: StageSetup;
  readonly play: (scene: Scene) => void;
}
