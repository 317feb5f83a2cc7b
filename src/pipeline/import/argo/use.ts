/** Where a template is used, and what is left of it for what comes behind. */
import type { InputNode } from '../../text/input.ts';
import type { Plain } from '../node.ts';

/** The modules that a task has become. */
export interface Task {
  /** What comes after it needs these. */
  readonly ends: readonly string[];
  /** It may be skipped, which frees what comes after it. */
  readonly isConditional: boolean;
  /** Values that it leaves, with expressions; undefined: whatever its only module leaves. */
  readonly parameters?: ReadonlyMap<string, string>;
  readonly files?: ReadonlyMap<string, LeftFile>;
}

/** An artifact that a module leaves. */
export interface LeftFile {
  readonly module: string;
  readonly output: string;
  /** Below the work folder. */
  readonly path: string;
  /** Each item of a list has left one. */
  readonly isMany: boolean;
}

export interface Use {
  readonly name: string;
  /** Texts for `inputs.parameters.NAME`, with expressions. */
  readonly inputs: ReadonlyMap<string, string>;
  /** For `inputs.artifacts.NAME`. */
  readonly files: ReadonlyMap<string, LeftFile>;
  readonly needs: readonly string[];
  readonly conditions: readonly string[];
  /** Tasks that `{{tasks.NAME…}}` means here. */
  readonly tasks: ReadonlyMap<string, Task>;
  readonly foreach?: Plain;
  /** Each item is the JSON of a map. */
  readonly hasJsonItems?: boolean;
  readonly continues: boolean;
  /** Templates that this one stands in. */
  readonly within: readonly string[];
  readonly place: InputNode;
}

export function together(tasks: readonly Task[]): Task {
  return {
    ends: tasks.flatMap(({ ends }) => ends),
    isConditional: tasks.some(({ isConditional }) => isConditional),
  };
}
