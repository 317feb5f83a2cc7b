/** The context in which an Argo template is expanded, and the result of expanding it. */
import type { InputNode } from '../../text/input.ts';
import type { YamlValue } from '../yaml-access.ts';

/** The modules that an Argo task was expanded into. */
export interface Task {
  /** The task's last modules, which downstream tasks depend on. */
  readonly ends: readonly string[];
  /** Whether the task may be skipped. In Argo, a skipped task does not block downstream tasks. */
  readonly isConditional: boolean;
  /**
   * The task's output parameters, which may contain expressions. If undefined, the outputs of its
   * only module are used.
   */
  readonly parameters?: ReadonlyMap<string, string>;
  readonly files?: ReadonlyMap<string, TaskArtifact>;
}

/** An artifact that a module produces. */
export interface TaskArtifact {
  readonly module: string;
  readonly output: string;
  /** The artifact's path, relative to the working directory. */
  readonly path: string;
  /** Whether the module has a `foreach`, so that there is one artifact per item. */
  readonly isMany: boolean;
}

export interface TemplateUse {
  readonly name: string;
  /** The values of `inputs.parameters.NAME`, by name. They may contain expressions. */
  readonly inputs: ReadonlyMap<string, string>;
  /** The artifacts that `inputs.artifacts.NAME` refers to, by name. */
  readonly files: ReadonlyMap<string, TaskArtifact>;
  readonly needs: readonly string[];
  readonly conditions: readonly string[];
  /** The sibling tasks that `{{tasks.NAME…}}` can refer to, by name. */
  readonly tasks: ReadonlyMap<string, Task>;
  readonly foreach?: YamlValue;
  /** Whether each `foreach` item is a JSON string that encodes a map. */
  readonly hasJsonItems?: boolean;
  readonly continues: boolean;
  /** The names of the enclosing templates, used to detect recursion. */
  readonly within: readonly string[];
  readonly place: InputNode;
}

export function combineTasks(tasks: readonly Task[]): Task {
  return {
    ends: tasks.flatMap(({ ends }) => ends),
    isConditional: tasks.some(({ isConditional }) => isConditional),
  };
}
