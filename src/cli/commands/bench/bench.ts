/** `skein bench`: measures the user's own cluster. */
import { defineCommand } from '../../command.ts';
import { benchOptions } from './flags.ts';

export const benchCommand = defineCommand({
  usage: 'bench',
  summary: 'Measure module overhead, round trips and bandwidth',
  details: [
    'The command runs empty modules, transfers a file to and from its node, and measures both directions of the links between up to six nodes, one at a time. It deletes its runs and files afterwards, and needs the admin role.',
    'What cannot be measured is listed with the reason, and does not change the exit code.',
  ],
  reference: 'src/cli/commands/bench/bench.md',
  examples: [
    ['Measure the cluster and keep the figures', 'skein bench --json bench.json'],
    ['Measure one slow link for longer', 'skein bench --node anser --node branta --duration 5s'],
  ],
  options: benchOptions,
  run: async ({ io, flags }) => (await import('./measure.ts')).bench(io, flags),
});
