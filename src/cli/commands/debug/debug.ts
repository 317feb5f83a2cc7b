/** `skein debug`: reproduces a module on this machine. The executor is imported on demand. */
import { defineCommand } from '../../command.ts';
import { connectionOptions } from '../../options.ts';

export const debugCommand = defineCommand({
  usage: 'debug <run> [module]',
  summary: 'Reproduce a failed module in a shell on this machine',
  details: [
    "It fetches the module's source files and inputs into a new directory, and opens a shell there with the module's environment variables. Type `run` to run the command. Without a terminal, it prints the paths of two scripts instead.",
    'It fetches no secrets, and lists what differs from the node. The module runs as you, so debug only runs that you trust.',
  ],
  arguments: { module: 'The name of a module or item; the default is the first that failed' },
  reference: 'src/cli/commands/debug/debug.md',
  examples: [
    ['Reproduce the failure of the most recent run', 'skein debug latest'],
    ['Reproduce one item in a directory of your choice', "skein debug 7f01 'test[2]' --dir broken"],
  ],
  options: {
    '--dir <directory>': 'Create this directory instead of a temporary one',
    ...connectionOptions,
  },
  async run({ io, client, flags }, run, module) {
    const { reproduce } = await import('./reproduce.ts');
    await reproduce(io, client, { run, module, directory: flags.dir });
  },
});
