/** Decides who gets the artifacts that a module has kept after it failed (`failed-files`). */
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { filesOf } from '../../spec/files/files.ts';
import type { ModuleSpec, RunSpec } from '../../spec/types.ts';
import type { ModuleRecord } from '../state.ts';

export function takesFailedFiles({ failedFiles }: ModuleSpec): boolean {
  return failedFiles === 'include';
}

/** Whether `reader` gets the artifacts of a module or item that has ended. */
export function getsFilesOf(reader: ModuleSpec, { phase }: ModuleRecord): boolean {
  return phase === 'succeeded' || (phase === 'failed' && takesFailedFiles(reader));
}

/** Returns the positions of the dependencies whose artifacts a module gets even if they fail. */
export function failedFilesNeeds(reader: ModuleSpec): number[] {
  if (!takesFailedFiles(reader)) return [];
  const needs = filesOf(reader).inputs.flatMap((input) => ('module' in input ? input.module : []));
  return [...new Set(needs)];
}

const neededBySpec = new WeakMap<RunSpec, ReadonlySet<number>>();

/** Whether some module gets the artifacts of the module at `position` even if that fails. */
export function passesFailedFiles(spec: RunSpec, position: number): boolean {
  const needed = () => new Set(spec.modules.flatMap(failedFilesNeeds));
  return getOrCreate(neededBySpec, spec, needed).has(position);
}

/** Whether the artifacts of a module or item that has ended can be inputs of its run. */
export function givesFiles({ run, template, phase }: ModuleRecord): boolean {
  return phase === 'succeeded' || (phase === 'failed' && passesFailedFiles(run.spec, template));
}
