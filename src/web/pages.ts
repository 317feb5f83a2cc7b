/** The path and label of each page in the navigation bar, in display order. */
export const pages = [
  ['/', 'Overview'],
  ['/runs', 'Runs'],
  ['/queue', 'Queue'],
  ['/machines', 'Nodes'],
  ['/new', 'New run'],
  ['/simulator', 'Simulator'],
  ['/api', 'API'],
] as const;
