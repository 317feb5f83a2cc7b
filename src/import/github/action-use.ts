/** The contract between the translation of steps and the translation of the actions that they use. */
import type { InputNode } from '../../pipeline/text/input.ts';
import type { YamlMap, YamlValue } from '../yaml-access.ts';
import type { JobScope } from './workflow-scope.ts';

/** What the actions of a job add to its module, apart from steps. */
export class ModuleAdditions {
  /** Version ranges by tool name, for `requires.tools`. */
  readonly tools = new Map<string, string>();
  /** The entries of `packages`, by the tool that each provides. */
  readonly packages = new Map<string, string>();
  readonly inputs = new Map<string, YamlValue>();
  readonly outputs = new Map<string, YamlValue>();
  readonly caches: YamlMap[] = [];
  readonly services = new Map<string, YamlValue>();
  /** The locks for the fixed ports of those services. */
  readonly mutexes = new Set<string>();
  /** The jobs whose artifacts the module takes. */
  readonly needs = new Set<string>();
  /** The steps that follow the job's last one, like the post steps of actions. */
  readonly finalSteps: YamlMap[] = [];
  hasSource = false;
  /** The `depth` of the `.git` that the job needs among its source files, if it needs one. */
  gitDepth: number | undefined;
  /** Whether that `.git` needs the default branch too. */
  gitBase = false;
  /** The matrix jobs among `needs`. */
  readonly shards = new Set<string>();
  keepsOutputsOnFailure = false;
  takesFailedFiles = false;
}

export interface ActionUse {
  readonly uses: string;
  readonly step: InputNode;
  /** The position of the step in its job, starting at 0. */
  readonly index: number;
  /** The step's translated `if`, or undefined if it has none. */
  readonly condition: string | undefined;
  /** Translates values for the action's commands. They may read `steps` and call `hashFiles`. */
  readonly scope: JobScope;
  /** Translates values for keys of the module, which are evaluated before its first step. */
  readonly job: JobScope;
  readonly module: ModuleAdditions;
}

/** A step that replaces an action. Its texts are already translated. */
export interface ActionCommand {
  /** The name of the step if the workflow gives none. */
  readonly name?: string;
  /** A command for Skein's default shell, unless `shell` is set. */
  readonly run: string;
  readonly shell?: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly workingDirectory?: string;
}

export interface ActionTranslation {
  /**
   * The steps that replace the action. Each gets the `if`, `env`, `continue-on-error` and
   * `timeout-minutes` of the workflow's step, and the last one gets its `id`.
   */
  readonly commands?: readonly ActionCommand[];
  /**
   * The pipeline expressions, without `${{ }}`, that replace `steps.ID.outputs.NAME`. Reading any
   * other output needs attention, unless `writesOutputs` is set.
   */
  readonly outputs?: Readonly<Record<string, string>>;
  /** Whether the last command writes the action's outputs to `$GITHUB_OUTPUT`. */
  readonly writesOutputs?: boolean;
}
