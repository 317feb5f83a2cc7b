/** Names a run for people. */
import { fitWidth } from './phrase.ts';

/** The width of a command in a list or a sentence. */
const COMMAND_WIDTH = 48;

interface TitledRun {
  readonly name: string;
  /** The command of a `skein exec` run. */
  readonly command?: string | undefined;
}

/** Returns the name of the run's pipeline, or for `skein exec` a text such as `exec: gzip {}`. */
export function runTitle({ name, command }: TitledRun, commandWidth = COMMAND_WIDTH): string {
  return command === undefined ? name : `${name}: ${fitWidth(command, commandWidth)}`;
}
