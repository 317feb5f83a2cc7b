/** Small questions about runs. The core has its own, but importing those would load the reducer. */

export function hasEnded(phase: string): boolean {
  return phase === 'succeeded' || phase === 'failed' || phase === 'cancelled';
}

/** Returns `resize` for the item `resize[3]`, and for the condition `resize:if`. */
export function taskOfModule(module: string): string {
  return module.replace(/\[\d+\]$|:if$/, '');
}
