/** A step that names an action, and what reading it changes of its job. */
import type { InputNode } from '../../text/input.ts';
import type { Plain } from '../node.ts';
import type { Notes } from '../notes.ts';

/** What the steps of a job ask for beside commands. */
export interface JobNeeds {
  readonly tools: Map<string, string>;
  readonly outputs: Map<string, Plain>;
  readonly inputs: Map<string, string>;
  readonly services: Map<string, Plain>;
  readonly caches: Plain[];
  /** Lines that set variables for all steps. */
  readonly exports: string[];
  /** What only one module may have at a time. */
  readonly locks: Set<string>;
  /** Jobs whose files it takes. */
  readonly needs: Set<string>;
  hasSource: boolean;
  keepsOnFailure: boolean;
}

/** Files that jobs of the workflow leave, by the name that they were uploaded under. */
export type Artifacts = ReadonlyMap<string, readonly Artifact[]>;

export interface Artifact {
  readonly job: string;
  readonly output: string;
  readonly path: string;
  /** Where the command has it. */
  readonly written: string;
  /** It is one of several, by combination of a matrix. */
  readonly isMany: boolean;
}

export interface ActionStep {
  /** Of the job. */
  readonly id: string;
  readonly uses: string;
  readonly step: InputNode;
  readonly job: InputNode;
  readonly root: InputNode;
  readonly notes: Notes;
  readonly artifacts: Artifacts;
  /** `if` as written. */
  readonly condition: string | undefined;
  /** No other step of the job does any work. */
  readonly isAlone: boolean;
  /** Reads a text before the command starts. */
  readonly value: (template: string, node: InputNode) => string;
  /** Gives text as it stands in a command. */
  readonly shell: (template: string, node: InputNode) => string;
  /** Gives text as one word of the shell. */
  readonly word: (template: string, node: InputNode) => string;
}

export function comments(texts: readonly string[]): string[] {
  return texts.map((text) => `# ${text}`);
}
