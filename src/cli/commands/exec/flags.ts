/** The options of `skein exec`. */
import { PARALLEL_MAX } from '../../../core/cell/spec/limits.ts';
import { PRIORITY_MAX, PRIORITY_MIN } from '../../../core/cell/spec/policy.ts';
import {
  duration,
  leftoversOption,
  oneCopyOption,
  repeatable,
  submitOptions,
  wholeNumber,
} from '../../options.ts';
import { localOption } from '../../local/local-node.ts';
import type { FlagsOf } from '../../flags.ts';
import { offlinePolicies } from '../../../core/cell/spec/lists/foreach-spec.ts';

export const execOptions = {
  '--in <path>': repeatable(
    "Send this file, directory or pattern, such as '{.}.srt', or use share:NAME/PATH in place (repeatable)",
  ),
  '--out <path>': repeatable(
    'Download only this file, directory or pattern, and fail if it is missing (repeatable)',
  ),
  '--no-out': 'Download no files',
  ...leftoversOption,
  ...oneCopyOption,
  '--shell': 'Run the arguments, joined by spaces, as a shell script',
  '-i, --stdin': { help: 'Send standard input to the command', conflicts: ['null', 'values'] },
  '-0, --null': 'Read items that end with a NUL byte instead of a newline',
  '--values': 'Use the items only as text, even if they name local files',
  '--literal': {
    help: 'Keep `{}` and other placeholders as they are, and read no items',
    conflicts: ['null', 'values'],
  },
  '--resume': {
    help: 'Run only the items that have not finished; without a command, those of the last one in this directory',
    conflicts: ['stdin', 'literal', 'requestKey'],
  },
  '--keep-file <path>': repeatable(
    "Keep this file on a share, such as '{.}.log', when its item runs again (repeatable)",
  ),
  '-k, --keep-order': 'Print standard output in the order of the items, even on a terminal',
  '--dry-run': { help: 'Print the commands instead of running them', conflicts: ['resume'] },
  '--all-nodes': {
    help: 'Run the command once on every node that meets the requirements',
    conflicts: ['null', 'values'],
  },
  '--offline <action>': {
    help: 'Choose what --all-nodes does about a node that is offline, asleep, drained or without slots (default: fail)',
    choices: offlinePolicies,
  },
  '-j, --max-parallel <n>': {
    help: 'Run at most this many items at once',
    parse: wholeNumber(0, PARALLEL_MAX),
  },
  '-e, --env <name[=value]>': repeatable(
    'Set an environment variable, by default to its value here (repeatable)',
  ),
  '--secret <name>': repeatable('Set an environment variable to this secret (repeatable)'),
  '--cpu <n>': 'Take this many CPU slots (default: 1)',
  '--memory <size>': 'Take this much memory, such as 4GiB',
  '--gpu <n>': { help: 'Take this many GPUs', parse: wholeNumber(0, PARALLEL_MAX) },
  '--label <k[=v]>': repeatable('Run only on a node with this label (repeatable)'),
  '--node <name>': {
    help: 'Run only on the node with this name; `tower` also finds the default name `tower-zfNdDy`',
    conflicts: ['allNodes', 'local'],
  },
  '--container <image>': 'Run the command in a container of this image',
  '--packages <list>': repeatable(
    'Use these conda packages, separated by commas, or those of an environment.yml (repeatable)',
  ),
  '--sandbox': 'Run the command with a temporary home and a read-only system',
  '--timeout <duration>': {
    help: 'Stop a command that has run for this long (default: no limit)',
    parse: duration,
  },
  '--priority <n>': {
    help: `Set the priority, from ${PRIORITY_MIN} (lowest) to ${PRIORITY_MAX} (highest)`,
    parse: wholeNumber(PRIORITY_MIN, PRIORITY_MAX),
  },
  ...localOption('requestKey'),
  ...submitOptions,
} as const;

export type ExecFlags = FlagsOf<typeof execOptions>;
