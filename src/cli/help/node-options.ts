/** The section of the top-level help that lists the options of a node. */
import { definitions } from '../../options/definitions.ts';
import type { HelpSection } from './documented-command.ts';

/** Lists the flags of `up` for the top-level help, because they also work without a command. */
export function nodeOptionsSection(): HelpSection {
  const groups = Map.groupBy(
    definitions.filter(({ flag }) => flag !== ''),
    ({ group }) => group,
  );
  return {
    heading: 'Options for starting a node (see `skein up --help`)',
    rows: Array.from(groups, ([group, members]) => [
      group,
      members.map(({ flag }) => `--${flag}`).join(', '),
    ]),
  };
}
