/** `skein exec`: declares the command that runs one program without a pipeline file. */
import { Option, type Command } from 'commander';
import { PARALLEL_MAX } from '../../../core/cell/spec/limits.ts';
import { PRIORITY_MAX, PRIORITY_MIN } from '../../../core/cell/spec/policy.ts';
import {
  action,
  collect,
  duration,
  wholeNumber,
  withNode,
  type AddCommand,
} from '../../command.ts';
import type { ExitCode } from '../../exit-codes.ts';
import { localOption } from '../../local/local-node.ts';
import type { ExecFlags } from './flags.ts';

export const addExec: AddCommand = (program, context) => {
  const command = program
    .command('exec <command...>')
    .document({
      summary: 'Run one command on the cluster, without a pipeline file',
      details: [
        'The arguments arrive exactly as typed. The command starts in a directory that contains only the files of `--in`, and the files that it creates or changes are downloaded to the current directory. Ctrl-C cancels it.',
        'If an argument contains `{}`, the command runs once for each line of standard input, with `{}` replaced by the line and `{.}` by the line without its extension. A line that names a local file sends that file to its command.',
        "On a terminal, output is shown as it is printed. Otherwise the command's standard output is written once, when it has ended. The exit code is that of the command, or of the first item that failed. It is 124 after `--timeout`, and 125 if Skein itself fails.",
      ],
      arguments: { command: 'The program and its arguments. Options of `exec` go before it' },
      examples: [
        ['Run a command on a node with a GPU', 'skein exec --gpu 1 -- nvidia-smi'],
        [
          'Send a script and its data, and download one result',
          'skein exec --in train.py --in data --out model.pt -- python3 train.py',
        ],
        ['Convert each file that a list names', 'skein exec -- flac {} < files.txt'],
        ['Use a shell, without a cluster', 'skein exec --local --shell -- "uname -a; uptime"'],
      ],
    })
    .option('--in <path>', 'Send this file or directory to the command (repeatable)', collect)
    .option(
      '--out <path>',
      'Download only this file, directory or pattern, and fail if it is missing (repeatable)',
      collect,
    )
    .option('--no-out', 'Download no files')
    .option('--shell', 'Run the arguments, joined by spaces, as a shell script')
    .addOption(
      new Option('-i, --stdin', 'Send standard input to the command').conflicts(['null', 'values']),
    )
    .option('-0, --null', 'Read items that end with a NUL byte instead of a newline')
    .option('--values', 'Use the items only as text, even if they name local files')
    .addOption(
      new Option('--literal', 'Keep `{}` as it is, and read no items').conflicts([
        'null',
        'values',
      ]),
    )
    .option(
      '-j, --max-parallel <n>',
      'Run at most this many items at once',
      wholeNumber(0, PARALLEL_MAX),
    )
    .option(
      '-e, --env <name[=value]>',
      'Set an environment variable, by default to its value here (repeatable)',
      collect,
    )
    .option('--secret <name>', 'Set an environment variable to this secret (repeatable)', collect)
    .option('--cpu <n>', 'Take this many CPU slots (default: 1)')
    .option('--memory <size>', 'Take this much memory, such as 4GiB')
    .option('--gpu <n>', 'Take this many GPUs', wholeNumber(0, PARALLEL_MAX))
    .option('--label <k[=v]>', 'Run only on a node with this label (repeatable)', collect)
    .option('--container <image>', 'Run the command in a container of this image')
    .option('--sandbox', 'Run the command with a temporary home and a read-only system')
    .option(
      '--timeout <duration>',
      'Stop a command that has run for this long (default: no limit)',
      duration,
    )
    .option(
      '--priority <n>',
      `Set the priority, from ${PRIORITY_MIN} (lowest) to ${PRIORITY_MAX} (highest)`,
      wholeNumber(PRIORITY_MIN, PRIORITY_MAX),
    )
    .addOption(localOption());
  withNode(command).action(
    action(context, async (words: string[], flags: ExecFlags) => {
      const { execute } = await import('./execute.ts');
      return (await execute(context.io, words, flags)) as ExitCode;
    }),
  );
};

/**
 * Inserts `--` before the program of `skein exec`, if it is missing. Otherwise Skein would take
 * the program's options for its own, as in `skein exec grep -i x`.
 */
export function withExecSeparator(program: Command, argv: readonly string[]): readonly string[] {
  if (argv[0] !== 'exec') return argv;
  const { options } = program.commands.find((command) => command.name() === 'exec')!;
  for (let at = 1; at < argv.length && argv[at] !== '--'; at++) {
    const word = argv[at]!;
    if (!word.startsWith('-')) return argv.toSpliced(at, 0, '--');
    if (options.some(({ short, long, required }) => required && [short, long].includes(word))) at++;
  }
  return argv;
}
