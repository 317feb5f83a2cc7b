/** The reasons for which a node holds files. */

/** If several apply to a file, the first is reported. */
export const holdReasons = [
  'pinned',
  'kept-run',
  'trigger',
  'history',
  'unfinished-run',
  'run-record',
  'partition',
  'cached-result',
  'retained-run',
  'cache',
  'deleted-run',
  'in-transit',
  'unreferenced',
  'expired',
  'kept-directory',
  'environment',
] as const;

export type HoldReason = (typeof holdReasons)[number];
