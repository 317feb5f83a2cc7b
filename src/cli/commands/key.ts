/** `skein key`: shows, rotates and replaces the cluster key. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { formatCount } from '../../core/text/count.ts';
import { shellQuote } from '../../core/text/shell-quote.ts';
import { SkeinError } from '../../errors.ts';
import { knownDataDirs } from '../../io/data-dir/known-dirs.ts';
import { acceptKey, clearAcceptedKey, hasAcceptedKey } from '../../io/key/accepted-key.ts';
import { defaultKeyFile, loadClusterKey } from '../../io/key/cluster-key.ts';
import { firstDataDir } from '../../io/data-dir/host-dirs.ts';
import type { Keyring } from '../../io/key/keyring.ts';
import { programName } from '../../io/program-name.ts';
import { runningNodeKey } from '../client/node-key.ts';
import { line, type CliIo } from '../io.ts';
import { defineCommand } from '../command.ts';
import { writeOptions } from '../options.ts';
import type { FlagsOf } from '../flags.ts';

const ADDRESSES_SHOWN_MAX = 3;

const showOptions = {
  '--key-file <file>': 'Print the key in this file instead',
  '--data-dir <dir>': 'Print the key of the node that uses this data directory',
};

/** `show` and `accept` have the same options, with different help. */
type KeyFlags = FlagsOf<typeof showOptions>;

const show = defineCommand({
  usage: 'show',
  summary: 'Print a command that starts a node with the cluster key',
  details: [
    'The command has the key and the addresses of the node that is running on this host. If none is running, it has only the key that a node would start with.',
    'Anyone who has the key can join the cluster and run commands on its nodes, so keep it secret.',
  ],
  examples: [['Print the command to run on a new node', 'skein key show']],
  options: showOptions,
  async run({ io, flags }) {
    const running = flags.keyFile === undefined ? await runningNodeKey(io, flags) : undefined;
    const key = running?.key ?? (await recordedKey(io, flags)) ?? givenKey(io, flags);
    const { addresses = [], clusterName = 'skein' } = running ?? {};
    const options = [
      ...addresses.slice(0, ADDRESSES_SHOWN_MAX).flatMap((address) => ['--bootstrap', address]),
      ...(clusterName === 'skein' ? [] : ['--cluster-name', clusterName]),
    ];
    line(io.stdout, [`SKEIN_KEY=${key}`, programName(), ...options.map(shellQuote)].join(' '));
  },
});

const rotate = defineCommand({
  usage: 'rotate',
  summary: 'Set a new cluster key without stopping the cluster',
  details: [
    'Every node stores a new key, and then stops accepting the old one. Runs continue. If a node is unreachable, the command names it and changes nothing.',
    'Each node also replaces its generated `http.token`. The command names the nodes whose token you supply, which you must change yourself.',
    'The secrets in earlier backups still need the old key, so it is kept in a file that the command names.',
  ],
  reference: 'src/cli/commands/key-rotate.md',
  examples: [
    ['Change the key on all nodes', 'skein key rotate'],
    ['Lock out a node that was lost', 'skein key rotate --force'],
  ],
  options: { '--force': 'Skip the unreachable nodes, which must then join again', ...writeOptions },
  async run({ write, flags, print }) {
    const result = await write('POST /api/v1/key:rotate', {
      body: { force: flags.force === true },
    });
    const { nodeCount, leftOut, unconfirmed, staleSources, keptTokens, oldKey } = result;
    const kept =
      oldKey === undefined
        ? 'keyring.json in the data directory'
        : `${oldKey.file} on ${oldKey.node}`;
    print(result, result.fingerprint, () =>
      [
        `Rotated the cluster key on ${formatCount(nodeCount, 'node')}. \`${programName()} key show\` prints the new key.`,
        `The secrets in earlier backups need the old key. It is kept in ${kept}; save that file for as long as you keep them.`,
        keptTokens === undefined
          ? 'The HTTP tokens were not replaced. Change the token of each node, and restart it.'
          : `Each generated http.token was replaced, so browsers log in again with \`${programName()} open\`.`,
        ...(keptTokens ?? []).map(
          ({ node, source }) =>
            `${node} still accepts the HTTP token in ${source}. Change it, and restart the node.`,
        ),
        ...leftOut.map(
          (node) => `${node} did not get the new key, and must join again (\`skein invite\`).`,
        ),
        ...unconfirmed.map(
          (node) => `${node} has the new key, but accepts the old one too until it reconnects.`,
        ),
        ...staleSources.map(
          ({ node, source }) =>
            `${node} still has the old key in ${source}. It ignores that key, also after a restart.`,
        ),
      ].join('\n'),
    );
  },
});

const accept = defineCommand({
  usage: 'accept',
  summary: 'Allow a data directory to switch to another cluster key',
  details: [
    'A node that is started with another key than its cluster had waits until it meets a member with that key. This command ends the wait, whether the node is running or not. It can also allow the key in `SKEIN_KEY` or in the key file before the node starts with it.',
    'The node may then lead or take over on its own. Its runs are kept, and are merged into the cluster that has that key.',
  ],
  reference: 'src/cli/commands/key-accept.md',
  examples: [['Accept a key file that was replaced', 'skein key accept']],
  options: {
    '--key-file <file>': 'Read the key from this file instead of the default location',
    '--data-dir <dir>': 'Use this data directory instead of the default one',
  },
  async run({ io, flags }) {
    const waiting = await waitingKeyring(io, flags);
    const dataDir = waiting?.dataDir ?? namedDataDir(io, flags) ?? firstDataDir(io.env);
    checkExists(dataDir);
    const key = keyToAccept(io, flags, waiting);
    const recorded = await readKeyring(dataDir).catch(() => undefined);
    const isInUse = recorded?.hasConfirmed(key) === true;
    try {
      // An unused acceptance would let the node return to this key after a rotation.
      if (isInUse) clearAcceptedKey(dataDir);
      else acceptKey(dataDir, key);
    } catch (cause) {
      const message = `The data directory ${dataDir} cannot be changed: ${(cause as Error).message}`;
      throw new SkeinError('OPTION_INVALID', message, { option: 'data-dir' }, { cause });
    }
    if (isInUse) {
      line(io.stdout, `The node in ${dataDir} already uses this key, and is not waiting.`);
      return;
    }
    if (waiting?.key === key) {
      line(io.stdout, `The node in ${dataDir} keeps its key, and no longer waits for a member.`);
      return;
    }
    line(io.stdout, `The node in ${dataDir} switches to this key when it is next started with it.`);
    if (waiting !== undefined)
      line(
        io.stderr,
        'warning: the node is still waiting, because it was started with another key; to accept that one, give it in SKEIN_KEY or with --key-file',
      );
  },
});

export const keyCommand = defineCommand({
  usage: 'key',
  summary: 'Show or change the cluster key',
  reference: 'src/cli/commands/key.md',
  subcommands: [show, rotate, accept],
});

/** Returns the key in a stopped node's data directory, unless the user has named another valid key. */
async function recordedKey(io: CliIo, flags: KeyFlags): Promise<string | undefined> {
  if (flags.keyFile !== undefined) return undefined;
  const dataDir = namedDataDir(io, flags) ?? knownDataDirs(io.env)[0];
  if (dataDir === undefined) return undefined;
  if (flags.dataDir !== undefined) checkExists(dataDir);
  const keyring = await readKeyring(dataDir);
  if (isKeyNamed(io, flags) && flags.dataDir === undefined)
    return keyring?.wasRotatedOut(givenKey(io, flags)) === true ? keyring.key : undefined;
  // After `skein join`, the key file has the key that the node will start with.
  const isOutdated = flags.dataDir === undefined && hasAcceptedKey(dataDir);
  return isOutdated ? undefined : keyring?.confirmedKey;
}

async function readKeyring(dataDir: string): Promise<Keyring | undefined> {
  return (await import('../../io/key/keyring.ts')).Keyring.read(dataDir);
}

function isKeyNamed({ env }: CliIo, { keyFile }: KeyFlags): boolean {
  return [keyFile, env['SKEIN_KEY'], env['SKEIN_KEY_FILE']].some((value = '') => value !== '');
}

/** Returns the key in SKEIN_KEY or in the key file. */
function givenKey(io: CliIo, flags: KeyFlags): string {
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
  return key.text;
}

function namedDataDir(io: CliIo, flags: KeyFlags): string | undefined {
  const named = flags.dataDir ?? io.env['SKEIN_DATA_DIR'] ?? '';
  return named === '' ? undefined : resolve(io.cwd, named);
}

function checkExists(dataDir: string): void {
  if (existsSync(dataDir)) return;
  throw new SkeinError('OPTION_INVALID', `There is no data directory at ${dataDir}`, {
    option: 'data-dir',
    hint: "Give the node's data directory with --data-dir.",
  });
}

/** Returns the keyring of the node that is waiting for a member with its key, if there is one. */
async function waitingKeyring(io: CliIo, flags: KeyFlags): Promise<Keyring | undefined> {
  const named = namedDataDir(io, flags);
  const dataDirs = named === undefined ? knownDataDirs(io.env) : [named];
  // A node does not start with an unreadable keyring, so it cannot be waiting.
  const keyrings = await Promise.all(
    dataDirs.map((dir) => readKeyring(dir).catch(() => undefined)),
  );
  const waiting = keyrings.filter((one): one is Keyring => one?.isConfirmed === false);
  if (waiting.length <= 1) return waiting[0];
  const list = waiting.map(({ dataDir }) => dataDir).join(', ');
  throw new SkeinError('OPTION_INVALID', `Several nodes are waiting with a new key: ${list}`, {
    option: 'data-dir',
    hint: 'Choose one with --data-dir.',
  });
}

/** Returns the key of the waiting node, unless the user has named or saved another one. */
function keyToAccept(io: CliIo, flags: KeyFlags, waiting: Keyring | undefined): string {
  if (waiting === undefined || isKeyNamed(io, flags)) return givenKey(io, flags);
  const keyFile = resolve(io.cwd, defaultKeyFile(io.env));
  if (!existsSync(keyFile)) return waiting.key;
  const saved = givenKey(io, flags);
  const isLeftOver = waiting.keyFile !== keyFile && waiting.earlierKeys.includes(saved);
  return isLeftOver ? waiting.key : saved;
}
