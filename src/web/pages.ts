/** The path, label and icon of each page in the navigation, in display order. */
export const mainPages = [
  ['/', 'Overview', 'overview'],
  ['/runs', 'Runs', 'runs'],
  ['/pipelines', 'Pipelines', 'pipeline'],
  ['/triggers', 'Triggers', 'calendar'],
  ['/machines', 'Nodes', 'nodes'],
  ['/queue', 'Queue', 'queue'],
  ['/settings', 'Settings', 'settings'],
] as const;

export const toolPages = [
  ['/audit', 'Audit log', 'file'],
  ['/simulator', 'Simulator', 'flask'],
  ['/api', 'API reference', 'code'],
] as const;

export const pages = [...mainPages, ['/new', 'New run', 'plus'], ...toolPages] as const;

export function pipelinePath(name: string): string {
  return `/pipelines/${encodeURIComponent(name)}`;
}
