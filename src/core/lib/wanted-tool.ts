/** A program that a run requires and that nodes should look for. */
export interface WantedTool {
  readonly name: string;
  /** Whether the version matters. Only then does a node run the program to query its version. */
  readonly withVersion: boolean;
}
