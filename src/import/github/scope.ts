/**
 * The places in a GitHub Actions workflow where expressions are translated: the workflow, a job and
 * a step. A method that cannot translate its input adds a note that needs attention and returns
 * undefined.
 */
import type { InputNode } from '../../pipeline/text/input.ts';
import type { Notes } from '../notes.ts';
import type { YamlValue } from '../yaml-access.ts';

/** A value that the workflow file fixes, such as one value of a matrix dimension. */
export type Constant = string | number | boolean | null;

export interface Limits {
  /**
   * The pipeline contexts that the key may read, such as `['params', 'git']` for a key that is
   * evaluated at submission. By default, these are all contexts of the scope.
   */
  readonly contexts?: readonly string[];
}

export interface Scope {
  readonly notes: Notes;
  /** Translates a scalar into text with pipeline expressions. Pass `text` for a part of the node. */
  template(node: InputNode, limits?: Limits, text?: string): string | undefined;
  /** Translates a boolean or number key. A single expression stays a template. */
  setting(node: InputNode, type: 'boolean' | 'number', limits?: Limits): YamlValue | undefined;
  /** Translates an `if` into a condition without `${{ }}`. */
  condition(node: InputNode): string | undefined;
  /**
   * Returns every text that a scalar can have, if the workflow file lists them all, as for
   * `${{ matrix.os }}`. It adds no note.
   */
  possibleTexts(node: InputNode, text?: string): readonly string[] | undefined;
  /** Translates an `env` map. Later expressions of this scope and of inner scopes can read it. */
  env(node: InputNode | undefined): Record<string, string>;
}

export interface WorkflowScope extends Scope {
  /** Returns the scope of a job. It reads the job's matrix and `needs` without marking them as read. */
  job(id: string, job: InputNode): JobScope;
  /**
   * Returns the parameters that stand for `github.*` and `vars.*`, but not the workflow's inputs.
   * Call it after `variables`.
   */
  params(): Record<string, YamlValue>;
  /** Returns `GITHUB_*` and `RUNNER_*` for the pipeline's `env`. Call it after the last job. */
  variables(): Record<string, string>;
}

export interface JobScope extends Scope {
  readonly id: string;
  readonly job: InputNode;
  /**
   * Declares the pipeline expression that replaces a reference, such as `services.db.port` for
   * `['job', 'services', 'db', 'ports', '5432']`. Call it before the reference is translated.
   */
  define(path: readonly string[], expression: string): void;
}

/** Returns the pipeline expression for `github.NAME`, and declares its parameter. */
export function githubValue(name: string, node: InputNode, scope: Scope): string {
  return scope.template(node, {}, `\${{ github.${name} }}`)?.slice(3, -2).trim() ?? 'null';
}
