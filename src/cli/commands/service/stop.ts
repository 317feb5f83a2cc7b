/** `skein stop`: stops a node on this host. */
import { usageError } from '../../../errors.ts';
import { knownDataDirs } from '../../../io/data-dir/known-dirs.ts';
import { line } from '../../io.ts';
import { dataDirOf, isRunning, stopNode } from './local-node.ts';
import { defineCommand } from '../../command.ts';

export const stopCommand = defineCommand({
  usage: 'stop',
  summary: 'Stop the node on this host',
  details: [
    'The node drains: its modules get 30 s to finish and are then requeued. The command waits until the node has stopped, and succeeds if no node is running. It never stops a node on another host.',
    'A node that runs as a service stays stopped until the next boot, or until you run `skein service install` again.',
  ],
  reference: 'src/cli/commands/service/stop.md',
  examples: [
    ['Drain and stop the node', 'skein stop'],
    ['Stop one of several nodes immediately', 'skein stop --now --data-dir /var/lib/skein'],
  ],
  options: {
    '--now': 'Stop immediately, and requeue the running modules',
    '--data-dir <dir>': 'Stop the node that uses this data directory',
  },
  async run({ io, flags }) {
    const isNamed = flags.dataDir !== undefined || (io.env['SKEIN_DATA_DIR'] ?? '') !== '';
    const running: string[] = [];
    for (const dataDir of isNamed ? [dataDirOf(io, flags.dataDir)] : knownDataDirs(io.env))
      if (await isRunning(dataDir, io.env)) running.push(dataDir);
    const [dataDir] = running;
    if (dataDir === undefined) {
      const where = isNamed ? `in ${dataDirOf(io, flags.dataDir)}` : 'for this user';
      line(io.stdout, `No node is running ${where}.`);
      for (const other of isNamed ? knownDataDirs(io.env) : [])
        if (await isRunning(other, io.env))
          line(io.stderr, `A node is running in ${other}. To stop it, name it with --data-dir.`);
      return;
    }
    if (running.length > 1)
      throw usageError(
        `Several nodes are running: ${running.join(', ')}`,
        'Choose one with --data-dir DIR.',
      );
    if (flags.now !== true)
      line(io.stderr, 'Draining the node. To requeue its modules immediately: skein stop --now');
    await stopNode(io, dataDir, flags.now === true);
    line(io.stdout, `The node in ${dataDir} has stopped.`);
  },
});
