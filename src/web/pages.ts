/** The views that have an address of their own, as they stand on top. */
export const pages = [
  ['/', 'Overview'],
  ['/runs', 'Runs'],
  ['/queue', 'Queue'],
  ['/machines', 'Nodes'],
  ['/new', 'New run'],
  ['/simulator', 'Simulator'],
  ['/api', 'API'],
] as const;
