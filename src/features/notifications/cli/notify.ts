/** `skein notify add|list|test|rm`: manages the cluster's receivers of notifications. */
import { InvalidArgumentError } from 'commander';
import { SkeinError } from '../../../errors.ts';
import { eventNames, notifyFormats } from '../../../pipeline/text/notify-address.ts';
import { didYouMean, quote } from '../../../pipeline/text/problems.ts';
import { suggest } from '../../../pipeline/text/suggest.ts';
import type { Client } from '../../../client/client.ts';
import { line } from '../../../cli/io.ts';
import { exitCodes } from '../../../cli/exit-codes.ts';
import { readSecretValue } from '../../../cli/commands/automation/read-secret.ts';
import { defineCommand } from '../../../cli/command.ts';
import { readOptions, writeOptions } from '../../../cli/options.ts';
import { warnIfUndone } from '../../../cli/client/writes/undone-write.ts';

const NAME = 'The name of a receiver, as shown by `skein notify list`';

const add = defineCommand({
  usage: 'add <name> [address]',
  summary: 'Add a receiver, or replace the one with this name',
  details: [
    'The scheme selects the format: `https://HOST/PATH` for a JSON webhook, `ntfy+https://HOST/TOPIC`, `slack+https://HOST/PATH`, or `smtp://USER:PASSWORD@HOST?to=ADDRESS` (add `&starttls=false` for a server without encryption). The address is stored encrypted, and only its scheme and host are shown.',
    'A receiver gets the failures of all runs, including those that you start by hand. Use `--pipeline` to get only those of one job.',
  ],
  arguments: {
    name: 'A name for the receiver',
    address:
      'Where to send. Omit it to read standard input, which keeps it out of the shell history',
  },
  reference: 'src/features/notifications/cli/notify-add.md',
  examples: [
    ['Notify a phone', 'skein notify add phone ntfy+https://ntfy.example.com/alerts'],
    [
      'Send mail about one pipeline',
      'skein notify add mail "smtp://mail.example.com?to=me@example.com" --pipeline nightly',
    ],
    ['Read a secret address from standard input', 'skein notify add chat --format slack'],
  ],
  options: {
    '--on <events>': {
      help: `Select the events, separated by commas: ${eventNames.join(', ')}. Default: all except success`,
      parse: events,
    },
    '--pipeline <name>': 'Limit the events of runs to this pipeline',
    '--format <format>': {
      help: 'Set the format if the address does not select one',
      choices: notifyFormats,
    },
    ...writeOptions,
  },
  async run({ io, client, write, flags, print }, name, address) {
    if (name.includes('://'))
      throw new SkeinError(
        'OPTION_INVALID',
        'The name comes first: `skein notify add NAME ADDRESS`',
      );
    const { on, format, pipeline } = flags;
    const url =
      address === undefined || address === '-' ? await readSecretValue(io, name) : address;
    if (url === undefined) return exitCodes.interrupted;
    const added = await write('POST /api/v1/receivers', {
      body: { name, url: url.trim(), on, format, pipeline },
    });
    // The receiver is stored, so a failed check must not fail the command.
    const doubt = pipeline && (await pipelineDoubt(client, pipeline).catch(() => undefined));
    if (doubt) line(io.stderr, `warning: ${doubt}`);
    const text = `Added ${name} (${added.format}, ${added.address}) for ${added.on.join(', ')}\nTest it: skein notify test ${name}`;
    print(added, name, text);
    return exitCodes.ok;
  },
});

/** Says why `--pipeline` may be a mistake. A pipeline that has yet to run is no error. */
async function pipelineDoubt(client: Client, pipeline: string): Promise<string | undefined> {
  const { runs } = await client.call('GET /api/v1/runs', { query: { name: pipeline } });
  if (runs.some(({ name }) => name === pipeline)) return undefined;
  const { triggers } = await client.call('GET /api/v1/triggers');
  const trigger = triggers.find(({ name }) => name === pipeline);
  if (trigger !== undefined) {
    const found = await client.call('GET /api/v1/triggers/{trigger}', { trigger: trigger.id });
    if (found.pipeline === pipeline) return undefined;
    return `${quote(pipeline)} is a trigger, and its pipeline is named ${quote(found.pipeline)}`;
  }
  const recent = await client.call('GET /api/v1/runs', { query: {} });
  const names = [...triggers, ...recent.runs].map(({ name }) => name);
  const hint =
    didYouMean(suggest(pipeline, names)) ?? 'the receiver gets no events of other pipelines';
  return `no run or trigger is named ${quote(pipeline)}; ${hint}`;
}

const list = defineCommand({
  usage: 'list',
  alias: 'ls',
  summary: 'List the receivers and the state of their deliveries',
  examples: [['List the receivers', 'skein notify list']],
  options: readOptions,
  async run({ client, printList }) {
    const whole = await client.call('GET /api/v1/receivers');
    printList({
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
  },
});

const sendTest = defineCommand({
  usage: 'test <name>',
  summary: 'Check a receiver by sending it a test notification',
  details: ['It exits with 1 if the receiver did not accept the notification.'],
  arguments: { name: NAME },
  reference: ['The node that you are connected to makes one attempt.'],
  examples: [['Test a receiver', 'skein notify test phone']],
  options: readOptions,
  async run({ client, print }, name) {
    const tested = await client.call('POST /api/v1/receivers/{receiver}:test', { receiver: name });
    print(tested, name, () =>
      tested.delivered
        ? `Delivered a test notification to ${name}`
        : `Could not deliver to ${name}: ${tested.error}`,
    );
    return tested.delivered ? exitCodes.ok : exitCodes.runFailed;
  },
});

const remove = defineCommand({
  usage: 'rm <name>',
  alias: 'remove',
  summary: 'Remove a receiver and its undelivered notifications',
  details: [
    "Given the name of a pipeline, it dismisses the failed deliveries to that pipeline's own receivers from `skein status`.",
  ],
  arguments: { name: NAME },
  examples: [['Remove a receiver', 'skein notify rm phone']],
  options: writeOptions,
  async run({ io, client, write, flags, print }, name) {
    const removed = await write('DELETE /api/v1/receivers/{receiver}', { receiver: name });
    const undone = await warnIfUndone(
      { io, flags },
      `The receiver ${name} exists again`,
      async () => {
        const { receivers } = await client.call('GET /api/v1/receivers');
        return receivers.some((one) => one.name === name);
      },
    );
    print(removed, name, undone ?? `Removed ${name}`);
  },
});

export const notifyCommand = defineCommand({
  usage: 'notify',
  summary: 'Manage notifications by webhook, ntfy, chat and mail',
  details: [
    'A receiver is notified about every pipeline, and about the cluster itself. A pipeline can list receivers of its own under `notify`.',
  ],
  reference: 'src/features/notifications/cli/notify.md',
  subcommands: [add, list, sendTest, remove],
});

type EventName = (typeof eventNames)[number];

function events(value: string, before: readonly EventName[] = []): readonly EventName[] {
  const names = value.split(',').map((name) => name.trim());
  if (names.every((name): name is EventName => eventNames.some((known) => known === name)))
    return [...before, ...names];
  throw new InvalidArgumentError(`the events are ${eventNames.join(', ')}`);
}
