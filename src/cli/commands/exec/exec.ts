/** `skein exec`: declares the command that runs one program without a pipeline file. */
import type { Command } from 'commander';
import type { ExitCode } from '../../exit-codes.ts';
import { defineCommand } from '../../command.ts';
import { execOptions } from './flags.ts';
import { usageError } from '../../../errors.ts';

export const execCommand = defineCommand({
  usage: 'exec [command...]',
  summary: 'Run one command on the cluster, without a pipeline file',
  details: [
    'To run a script of your own, send it with `--in`: `skein exec --in job.py -- python3 job.py`.',
    'The arguments arrive exactly as typed. The command starts in a directory that contains only the files of `--in`, and the files that it creates or changes are downloaded to the current directory. Ctrl-C cancels it.',
    'If an argument contains `{}`, the command runs once for each line of standard input, with `{}` replaced by the line. As in GNU parallel, `{.}` is the line without its extension, `{/}` its last component, `{/.}` that without its extension, `{//}` its directory and `{#}` its number. A line that names a local file or directory sends it to its command. If nothing is piped in, the items can follow the command, after `:::`. If standard input is a pipe that stays open, as through `ssh`, also add `< /dev/null`.',
    "`--in` also takes patterns and placeholders: `--in '{.}.srt'` sends each film its subtitles, if it has any. Skein refuses a command that certainly needs a file which it would not get, and prints the corrected line.",
    'On a terminal, output is shown as it is printed. Otherwise, or with `-k`, the standard output of each command is written once, in the order of the items. The exit code is that of the command, or of the first item that failed. It is 124 after `--timeout`, and 125 if Skein itself fails.',
    "An item's files arrive when it finishes, and Ctrl-C keeps them. `--resume` then runs the other items, and those that failed. Redirect it with `>>` to complete the earlier output.",
    "With `--all-nodes`, each line of output begins with its node's name, and each node's files go to `skein-RUN/NODE`.",
  ],
  reference: 'src/cli/commands/exec/exec.md',
  arguments: { command: 'The program and its arguments. Options of `exec` go before it' },
  examples: [
    [
      'Send a script, and run it for each file in a list',
      'skein exec --in resize.py -- python3 resize.py {} < files.txt',
    ],
    ['Run a command on a node with a GPU', 'skein exec --gpu 1 -- nvidia-smi'],
    ['Run a command on one node', 'skein exec --node tower -- df -h'],
    [
      'Send a script and its data, and download one result',
      'skein exec --in train.py --in data --out model.pt -- python3 train.py',
    ],
    ['Convert each file that a list names', 'skein exec -- flac {} < files.txt'],
    ['List the items, and only print the commands', 'skein exec --dry-run flac {} ::: a.wav b.wav'],
    [
      'Run a command on every node that is online',
      'skein exec --all-nodes --offline skip -- uptime',
    ],
    ['Continue after Ctrl-C', 'skein exec --resume'],
    ['Use a shell, without a cluster', 'skein exec --local --shell -- "uname -a; uptime"'],
  ],
  options: execOptions,
  async run({ io, flags, command }, words) {
    if (words.length === 0 && flags.resume !== true)
      command.error("error: missing required argument 'command'", {
        code: 'commander.missingArgument',
      });
    const { execute } = await import('./execute.ts');
    return (await execute(io, words, flags, typedOptions(command))) as ExitCode;
  },
});

/** Returns the options before the program. Commander keeps them, but does not declare `rawArgs`. */
function typedOptions({ parent }: Command): string[] {
  const { rawArgs } = parent as unknown as { readonly rawArgs: readonly string[] };
  return rawArgs.slice(1, rawArgs.indexOf('--'));
}

const COLUMNS_HINT =
  'Split the line in the command, as in --shell -- \'IFS=, read -r a b <<< {}; echo "$b"\'. If the columns name files, use a pipeline with a parameter of `type: table`.';

/** What to use in place of options of GNU parallel. */
const foreignOptions: ReadonlyMap<string, string> = new Map([
  ['--colsep', COLUMNS_HINT],
  ['--col-sep', COLUMNS_HINT],
]);

/**
 * Inserts `--` before the program of `skein exec`, if it is missing. Otherwise Skein would take
 * the program's options for its own, as in `skein exec grep -i x`.
 * @throws SkeinError OPTION_INVALID for an option that only GNU parallel has.
 */
export function withExecSeparator(program: Command, argv: readonly string[]): readonly string[] {
  if (argv[0] !== 'exec') return argv;
  const exec = program.commands.find((command) => command.name() === 'exec')!;
  for (let at = 1; at < argv.length && argv[at] !== '--'; at++) {
    const word = argv[at]!;
    if (!word.startsWith('-')) return argv.toSpliced(at, 0, '--');
    const [name = ''] = word.split('=');
    const hint = foreignOptions.get(name);
    if (hint !== undefined) throw usageError(`\`skein exec\` has no option ${name}`, hint);
    if (exec.options.some(({ short, long, required }) => required && [short, long].includes(word)))
      at++;
  }
  return argv;
}
