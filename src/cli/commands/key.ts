/** `skein key show`: prints the command that starts another node with this cluster's key. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { SkeinError } from '../../errors.ts';
import { defaultKeyFile, loadClusterKey } from '../../io/key/cluster-key.ts';
import { programName } from '../../io/program-name.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import { line, type CliIo } from '../io.ts';
import { action, type AddCommand } from '../command.ts';

interface KeyFlags {
  readonly keyFile?: string;
}

export const addKey: AddCommand = (program, context) => {
  program
    .command('key')
    .document({
      summary: 'Show the cluster key',
    })
    .command('show')
    .document({
      summary: 'Print a command that starts a node with the cluster key',
      details: [
        'Anyone who has the key can join the cluster and run commands on its nodes, so keep it secret. If the new node cannot find the cluster by mDNS, add `--bootstrap` with the address of an existing node.',
      ],
      examples: [['Print the command to run on a new node', 'skein key show']],
    })
    .option('--key-file <file>', 'Read the key from this file instead of the default location')
    .action(action(context, (flags: KeyFlags) => show(context.io, flags)));
};

function show(io: CliIo, flags: KeyFlags): ExitCode {
  const fromEnvironment = flags.keyFile === undefined ? io.env['SKEIN_KEY'] : undefined;
  const keyFile = resolve(
    io.cwd,
    flags.keyFile ?? io.env['SKEIN_KEY_FILE'] ?? defaultKeyFile(io.env),
  );
  // Fail if there is no key. Otherwise `loadClusterKey` would generate a new key that no node uses.
  if ((fromEnvironment ?? '') === '' && !existsSync(keyFile)) {
    throw new SkeinError('OPTION_INVALID', `There is no cluster key at ${keyFile} yet`, {
      option: 'key-file',
      hint: 'Start a node to generate a key, or give the path of an existing one with --key-file.',
    });
  }
  const key = loadClusterKey({ key: fromEnvironment ?? '', keyFile, env: io.env });
  for (const warning of key.warnings) line(io.stderr, `warning: ${warning}`);
  line(io.stdout, `SKEIN_KEY=${key.text} ${programName()}`);
  return exitCodes.ok;
}
