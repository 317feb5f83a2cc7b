/** Finds the table outputs whose declaration a node of level 6 would misread. */
import type { ModuleSpec } from '../types.ts';

/** A declaration is stored as compact JSON, in which no name or value can contain this text. */
const BOOLEAN_COLUMN = '"type":"boolean"';

export function hasNewerTable({ files }: ModuleSpec): boolean {
  return files?.outputs.some(({ table }) => table?.includes(BOOLEAN_COLUMN)) === true;
}
