/** The port that compiles a trigger's pipeline with its shares and remote `source` as they are now. */
import type { RunSpec, TriggerSettings } from '../core/cell/spec/types.ts';

export interface StoredTrigger {
  readonly name: string;
  readonly id: string;
  readonly version: string;
  readonly spec: RunSpec;
  readonly on?: TriggerSettings;
  readonly placeholders?: readonly string[];
  readonly given?: readonly string[];
}

/**
 * Stores the new files of the run on this node. Never calls back synchronously.
 * @returns A function that abandons the work without calling `done`.
 */
export type CompileTrigger = (
  trigger: StoredTrigger,
  done: (result: RunSpec | Error) => void,
) => () => void;
