/** Finds the steps that change the machine itself, which is harmless only on a disposable runner. */
import { quote } from '../../../pipeline/text/problems.ts';
import { entryOf, type InputNode } from '../../../pipeline/text/input.ts';
import { itemsOf, textOf } from '../../yaml-access.ts';
import type { JobScope } from '../workflow-scope.ts';

const COMMANDS = [
  /sudo|doas/,
  /(?:apt|apt-get|aptitude|dnf|yum|zypper|apk|snap|brew|choco|winget)(?: +-\S+){0,8} +(?:install|add|update|upgrade|remove|uninstall|purge)/,
  /(?:npm|pnpm) +(?:[^\s;&|]+ +){0,8}(?:-g|--global)|yarn +global/,
  /corepack +enable/,
  /git +config +--system/,
  /docker +(?:system|image|volume|container) +prune/,
];
const COMMAND = new RegExp(
  `(?<![\\w./$-])(?:${COMMANDS.map(({ source }) => source).join('|')})(?![\\w.=-])`,
);

/** Returns the `run` of each step that has one, without marking it as read. */
export function scriptsOf(job: InputNode): InputNode[] {
  const steps = job.kind === 'map' ? itemsOf(entryOf(job, 'steps')) : [];
  return steps.flatMap((step) => (step.kind === 'map' ? (entryOf(step, 'run') ?? []) : []));
}

export function reportSystemChanges({ job, notes }: JobScope): void {
  for (const script of scriptsOf(job)) {
    const code = (textOf(script) ?? '').replaceAll(/^[ \t]*#.*/gm, '');
    const [command] = COMMAND.exec(code) ?? [];
    if (command !== undefined)
      notes.attention(
        script,
        `${quote(command)} would change the node, which is not thrown away like GitHub's runner`,
        'give the module a `container`, or prepare the nodes and remove the command',
      );
  }
}
