/** Types for translating a GitHub Actions step that has `uses`. */
import type { InputNode } from '../../text/input.ts';
import type { YamlValue } from '../yaml-access.ts';
import type { Notes } from '../notes.ts';

/**
 * The module settings, other than the command, that are collected while a job's steps are
 * translated.
 */
export interface JobSettings {
  readonly tools: Map<string, string>;
  readonly outputs: Map<string, YamlValue>;
  readonly inputs: Map<string, string>;
  readonly services: Map<string, YamlValue>;
  readonly caches: YamlValue[];
  /** Shell lines that export environment variables for all steps. */
  readonly exports: string[];
  /** The mutexes that the module must hold, such as one for each fixed port. */
  readonly locks: Set<string>;
  /** The jobs that this job depends on, including those whose artifacts it downloads. */
  readonly needs: Set<string>;
  hasSource: boolean;
  keepsOnFailure: boolean;
}

/** The artifacts that the workflow's jobs upload, by artifact name. */
export type Artifacts = ReadonlyMap<string, readonly Artifact[]>;

export interface Artifact {
  readonly job: string;
  readonly output: string;
  readonly path: string;
  /**
   * The artifact's path as written in the workflow. It differs from the `path` property if the
   * files must first be copied into the working directory.
   */
  readonly written: string;
  /** Whether the job has a matrix, so that there is one artifact per combination. */
  readonly isMany: boolean;
}

export interface ActionStep {
  /** The ID of the job that contains the step. */
  readonly id: string;
  readonly uses: string;
  readonly step: InputNode;
  readonly job: InputNode;
  readonly root: InputNode;
  readonly notes: Notes;
  readonly artifacts: Artifacts;
  /** The step's `if` condition, untranslated. */
  readonly condition: string | undefined;
  /**
   * Whether the job has nothing to run: no `run` step, and no supported action other than setup
   * such as checkout or caching.
   */
  readonly isAlone: boolean;
  /**
   * Translates a string with GitHub expressions into a pipeline value, which is evaluated before
   * the command starts.
   */
  readonly value: (template: string, node: InputNode) => string;
  /** Translates text into a fragment of a shell command. */
  readonly shell: (template: string, node: InputNode) => string;
  /** Translates text into a single shell word. */
  readonly word: (template: string, node: InputNode) => string;
}

export function comments(texts: readonly string[]): string[] {
  return texts.map((text) => `# ${text}`);
}
