/** The text of `skein --help`: the everyday commands on one screen. `skein help` lists them all. */

/** Each description is short enough for a terminal of 80 columns. */
export const everydayCommands: Readonly<Record<string, string>> = {
  up: 'Start a node (the default); --bootstrap ADDR names another one',
  invite: 'Print the line that adds another machine to this cluster',
  join: 'Join a cluster with that line',
  exec: 'Run a command on the cluster, once or for each of many files',
  init: 'Write an example pipeline',
  run: 'Run a pipeline and follow it',
  status: 'Show what runs, what waits and why, and what needs attention',
  ps: 'List runs',
  logs: 'Print or search the output of a run',
  runs: 'View, download, repeat or delete a run',
  cancel: 'Cancel a run',
  debug: 'Reproduce a failed module on this machine',
  trigger: 'Run a pipeline on a schedule, a push, a webhook or a new file',
  notify: 'Get notified by mail, phone or chat',
  secret: 'Store passwords and keys for pipelines',
  node: 'List, inspect and drain nodes',
  blob: 'See what takes disk space, and free it',
  doctor: 'Check this machine and its connections',
  open: 'Open the web UI',
  stop: 'Stop the node on this machine',
};

export function overviewText(): string {
  const width = Math.max(...Object.keys(everydayCommands).map((name) => name.length));
  const rows = Object.entries(everydayCommands).map(
    ([name, description]) => `  ${name.padEnd(width)}  ${description}`,
  );
  const more = '`skein help` lists the rest. `skein help NAME` explains a command, key or error.';
  return ['Usage: skein <command> [options]', ...rows, '', more, ''].join('\n');
}
