/** Tells users that a run streams, and what they give up. */

export const BATCH_STREAMS =
  "this batch does not fit on the nodes, so they keep each item's files only until `skein exec` has saved its results; `skein runs download` and `rerun` will not have them";
const PIPELINE_STREAMS =
  'this run does not fit on the nodes, so its results are published as they finish and then kept only on the share; cancelling it leaves what is already published';

/** @param command It is set for a run of `skein exec`. */
export function streamingNotice({ command }: { readonly command?: string }): string {
  return command === undefined ? PIPELINE_STREAMS : BATCH_STREAMS;
}
