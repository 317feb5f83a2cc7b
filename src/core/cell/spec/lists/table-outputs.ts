/** Finds the table outputs whose settings need a built-in tool. */
import type { ModuleSpec } from '../types.ts';

/** A declaration is stored as compact JSON, in which no name or value can contain these texts. */
const NEWER_SETTING = /"type":"boolean"|[{,]"(?:sheet|section)":"|"comments":true/;

export function hasNewerTable({ files }: ModuleSpec): boolean {
  return files?.outputs.some(({ table = '' }) => NEWER_SETTING.test(table)) === true;
}
