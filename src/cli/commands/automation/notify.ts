/** `skein notify add|list|test|rm`: manages the cluster's receivers of notifications. */
import { randomUUID } from 'node:crypto';
import { InvalidArgumentError, Option, type Command } from 'commander';
import { SkeinError } from '../../../errors.ts';
import type {
  ReceiverAddedJson,
  ReceiverListJson,
  ReceiverRemovedJson,
  ReceiverTestedJson,
} from '../../../http/automation/receivers.ts';
import {
  eventNames,
  notifyFormats,
  type NotifyFormat,
} from '../../../pipeline/text/notify-address.ts';
import type { EndpointFlags } from '../../client/endpoints.ts';
import { action, clientFor, withNode, type AddCommand } from '../../command.ts';
import { exitCodes, type ExitCode } from '../../exit-codes.ts';
import { line, type CliIo } from '../../io.ts';
import { outputOption, printList, printOne, type Format } from '../../output/output.ts';
import { readSecretValue } from './read-secret.ts';

const RECEIVERS = '/api/v1/receivers';
const NAME = 'The name of a receiver, as shown by `skein notify list`';

interface NotifyFlags extends EndpointFlags {
  readonly output: Format;
}

interface AddFlags extends NotifyFlags {
  readonly on?: readonly string[];
  readonly format?: NotifyFormat;
  readonly pipeline?: string;
}

export const addNotify: AddCommand = (program, context) => {
  const { io } = context;
  const notify = program.command('notify').document({
    summary: 'Manage notifications by webhook, ntfy, chat and mail',
    details: [
      'A receiver is notified about every pipeline, and about the cluster itself. A pipeline can list receivers of its own under `notify`.',
    ],
  });
  const verb = (command: Command): Command => withNode(command.addOption(outputOption()));
  verb(
    notify
      .command('add <name> [address]')
      .document({
        summary: 'Add a receiver, or replace the one with this name',
        details: [
          'The scheme selects the format: `https://HOST/PATH` for a JSON webhook, `ntfy+https://HOST/TOPIC`, `slack+https://HOST/PATH`, or `smtp://USER:PASSWORD@HOST?to=ADDRESS`. The address is stored encrypted, and only its scheme and host are shown.',
        ],
        arguments: {
          name: 'A name for the receiver',
          address:
            'Where to send. Omit it to read standard input, which keeps it out of the shell history',
        },
        examples: [
          ['Notify a phone', 'skein notify add phone ntfy+https://ntfy.example.com/alerts'],
          ['Read a secret address from standard input', 'skein notify add chat --format slack'],
        ],
      })
      .option(
        '--on <events>',
        `Select the events, separated by commas: ${eventNames.join(', ')}. Default: all except success`,
        events,
      )
      .option('--pipeline <name>', 'Limit the events of runs to this pipeline')
      .addOption(
        new Option(
          '--format <format>',
          'Set the format if the address does not select one',
        ).choices(notifyFormats),
      ),
  ).action(
    action(context, (name: string, address: string | undefined, flags: AddFlags) =>
      add(io, name, address, flags),
    ),
  );
  verb(
    notify
      .command('list')
      .alias('ls')
      .document({
        summary: 'List the receivers and the state of their deliveries',
        examples: [['List the receivers', 'skein notify list']],
      }),
  ).action(action(context, (flags: NotifyFlags) => list(io, flags)));
  verb(
    notify.command('test <name>').document({
      summary: 'Check a receiver by sending it a test notification',
      details: ['It exits with 1 if the receiver did not accept the notification.'],
      arguments: { name: NAME },
      examples: [['Test a receiver', 'skein notify test phone']],
    }),
  ).action(action(context, (name: string, flags: NotifyFlags) => sendTest(io, name, flags)));
  verb(
    notify
      .command('rm <name>')
      .alias('remove')
      .document({
        summary: 'Remove a receiver and its undelivered notifications',
        details: [
          "Given the name of a pipeline, it dismisses the failed deliveries to that pipeline's own receivers from `skein status`.",
        ],
        arguments: { name: NAME },
        examples: [['Remove a receiver', 'skein notify rm phone']],
      }),
  ).action(action(context, (name: string, flags: NotifyFlags) => remove(io, name, flags)));
};

function events(value: string, before: readonly string[] = []): readonly string[] {
  const names = value.split(',').map((name) => name.trim());
  if (names.every((name) => eventNames.some((known) => known === name)))
    return [...before, ...names];
  throw new InvalidArgumentError(`the events are ${eventNames.join(', ')}`);
}

async function add(
  io: CliIo,
  name: string,
  address: string | undefined,
  flags: AddFlags,
): Promise<ExitCode> {
  if (name.includes('://'))
    throw new SkeinError('OPTION_INVALID', 'The name comes first: `skein notify add NAME ADDRESS`');
  const { on, format, pipeline } = flags;
  const url = address === undefined || address === '-' ? await readSecretValue(io, name) : address;
  if (url === undefined) return exitCodes.interrupted;
  const added = await clientFor(io, flags).post<ReceiverAddedJson>(RECEIVERS, {
    body: {
      name,
      url: url.trim(),
      ...(on && { on }),
      ...(format && { format }),
      ...(pipeline !== undefined && { pipeline }),
    },
    headers: { 'idempotency-key': randomUUID() },
  });
  const text = `Added ${name} (${added.format}, ${added.address}) for ${added.on.join(', ')}\nTest it: skein notify test ${name}`;
  printOne(io, flags.output, added, name, () => text);
  if (added.warning !== undefined) line(io.stderr, added.warning.message);
  return exitCodes.ok;
}

async function list(io: CliIo, flags: NotifyFlags): Promise<ExitCode> {
  const whole = await clientFor(io, flags).get<ReceiverListJson>(RECEIVERS);
  printList(io, flags.output, {
    whole,
    rows: whole.receivers,
    columns: [
      { head: 'NAME', cell: ({ name }) => name },
      { head: 'FORMAT', cell: ({ format }) => format },
      { head: 'ADDRESS', cell: ({ address }) => address },
      { head: 'EVENTS', cell: ({ on }) => on.join(',') },
      { head: 'PIPELINE', cell: ({ pipeline }) => pipeline ?? 'all' },
      { head: 'PENDING', cell: ({ pending }) => String(pending) },
      {
        head: 'STATE',
        cell: ({ problem }) => (problem === null ? 'ok' : `${problem.state}: ${problem.error}`),
      },
    ],
    name: ({ name }) => name,
    empty: 'No receivers. Add one with `skein notify add NAME ADDRESS`.',
  });
  return exitCodes.ok;
}

async function sendTest(io: CliIo, name: string, flags: NotifyFlags): Promise<ExitCode> {
  const path = `${RECEIVERS}/${encodeURIComponent(name)}:test`;
  const tested = await clientFor(io, flags).post<ReceiverTestedJson>(path);
  printOne(io, flags.output, tested, name, () =>
    tested.delivered
      ? `Delivered a test notification to ${name}`
      : `Could not deliver to ${name}: ${tested.error}`,
  );
  return tested.delivered ? exitCodes.ok : exitCodes.runFailed;
}

async function remove(io: CliIo, name: string, flags: NotifyFlags): Promise<ExitCode> {
  const removed = await clientFor(io, flags).delete<ReceiverRemovedJson>(
    `${RECEIVERS}/${encodeURIComponent(name)}`,
    { headers: { 'idempotency-key': randomUUID() } },
  );
  printOne(io, flags.output, removed, name, () => `Removed ${name}`);
  if (removed.warning !== undefined) line(io.stderr, removed.warning.message);
  return exitCodes.ok;
}
