/** A program that a run requires and that nodes should look for. */
export interface WantedTool {
  readonly name: string;
  /** Whether the version matters. Only then does a node run the program to query its version. */
  readonly withVersion: boolean;
}

/** The result of one node's search. A tool whose probe has failed is in neither list. */
export interface FoundTools {
  readonly nodeId: string;
  /** The version is '' if it was not requested, or if the tool does not report one. */
  readonly found: readonly { readonly name: string; readonly version: string }[];
  readonly missing: readonly string[];
}

/** Maximum number of programs that a node can be asked to look for at one time. */
export const WANTED_TOOLS_MAX = 64;
