/**
 * A suspect is a module that one more node loss would fail with POISON. A loss counts against every
 * module of the node, so a suspect runs alone: a module that crashes its node then fails only itself.
 * Claims that are queued or await copies count as company, because they are lost with the node too.
 */
import { mutant } from '../../../lib/mutants.ts';
import { LOSSES_MAX } from '../../spec/limits.ts';
import type { CellState, ModuleRecord, SessionRecord } from '../state.ts';

/** A module for HTTP workers is never a suspect, because it does not run on a node. */
export function isSuspect({ losses, requirement }: ModuleRecord): boolean {
  return losses >= LOSSES_MAX - 1 && requirement.workerType === '';
}

export function isolatesSuspects({ hooks }: CellState): boolean {
  return !mutant(hooks, 'suspect-not-alone');
}

export function mustRunAlone(state: CellState, module: ModuleRecord): boolean {
  return isSuspect(module) && isolatesSuspects(state);
}

/** Returns the suspect that has a node to itself. */
export function suspectOn(state: CellState, { claims }: SessionRecord): ModuleRecord | undefined {
  if (claims.size !== 1) return undefined;
  const [only] = claims.values();
  return mustRunAlone(state, only!) ? only : undefined;
}
