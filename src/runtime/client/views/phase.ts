/** Whether a run in this phase has finished. */
export function isFinalPhase(phase: string): boolean {
  return phase === 'succeeded' || phase === 'failed' || phase === 'cancelled';
}
