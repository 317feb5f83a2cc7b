/**
 * Says whether the log and the blobs of this process must survive a power loss. Those of the private
 * node of `--local` need not, because no process ever opens its data directory again.
 */
let isDisposable = false;

/** This affects the whole process, so do not call it for a node embedded in another program. */
export function markDataAsDisposable(): void {
  isDisposable = true;
}

export function needsSyncs(): boolean {
  return !isDisposable;
}
