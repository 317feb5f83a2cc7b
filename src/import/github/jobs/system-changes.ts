/** Finds the steps that change the machine itself, which is harmless only on a disposable runner. */
import { quote } from '../../../pipeline/text/problems.ts';
import type { InputNode } from '../../../pipeline/text/input.ts';
import { textOf } from '../../yaml-access.ts';
import type { JobScope } from '../workflow-scope.ts';

const COMMANDS = [
  /sudo|doas/,
  /(?:apt|apt-get|aptitude|dnf|yum|zypper|apk|snap|brew|choco|winget)(?: +-\S+){0,8} +(?:install|add|update|upgrade|remove|uninstall|purge)/,
  /uv +pip +(?:install|sync) +(?:[^\s;&|]+ +){0,20}--system|(?:conda|mamba) +(?:install|update)/,
  /corepack +enable/,
  /git +config +--system/,
  /docker +(?:system|image|volume|container) +prune/,
];
const COMMAND = new RegExp(
  `(?<![\\w./$-])(?:${COMMANDS.map(({ source }) => source).join('|')})(?![\\w.=-])`,
);

export function reportSystemChanges(script: InputNode, scope: JobScope): void {
  const flag = scope.variable('UV_SYSTEM_PYTHON') ? ' --system' : '';
  const code = (textOf(script) ?? '').replaceAll(/^[ \t]*#.*/gm, '');
  const [command] = COMMAND.exec(code.replaceAll(/\buv +pip +\w+/g, `$&${flag}`)) ?? [];
  if (command !== undefined)
    scope.notes.attention(
      script,
      `${quote(command)} would change the node, which is not thrown away like GitHub's runner`,
      'give the module a `container`, or prepare the nodes and remove the command',
    );
}
