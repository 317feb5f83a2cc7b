/** Words how many more nodes can fail, for the CLI and the web UI. */

/** Describes a cluster that has `spare` more voters online than its quorum needs. */
export function furtherFailures(spare: number): string {
  if (spare <= 0) return 'the cluster cannot tolerate another voter failure';
  return `${spare === 1 ? 'one more node' : `${spare} more nodes`} can fail`;
}

/** Describes a cluster in which `spare` nodes can fail, whichever they are. */
export function toleratedFailures(spare: number): string {
  if (spare <= 0) return furtherFailures(spare);
  // A cluster has at most five voters.
  return `any ${spare === 1 ? 'one node' : 'two nodes'} can fail`;
}
