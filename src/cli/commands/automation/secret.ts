/** `skein secret set|limit|list|rm`: manages the secrets of the cluster. */
import { usageError } from '../../../errors.ts';
import type { SecretChangedJson, SecretListJson } from '../../../http/automation/secrets.ts';
import { checkTriggerName } from '../../../pipeline/compile/trigger-name.ts';
import {
  checkedLimit,
  checkSecretName,
  checkSecretValue,
} from '../../../core/cell/secrets/checks.ts';
import { exitCodes } from '../../exit-codes.ts';
import type { FlagsOf } from '../../flags.ts';
import { line, type CliIo } from '../../io.ts';
import { isHumanReadable } from '../../output/output.ts';
import { readSecretValue } from './read-secret.ts';
import { ageCell } from '../../output/table.ts';
import { defineCommand } from '../../command.ts';
import { readOptions, repeatable, writeOptions } from '../../options.ts';
import { warnIfUndone } from '../../client/writes/undone-write.ts';

/** Values below this size are reported as too short to mask. */
const SHORT_BYTES = 6;

const limitOptions = {
  '--trigger <name>': repeatable('Give the secret only to the runs of this trigger (repeatable)'),
  '--unlimited': 'Remove the limit, so that any run can use the secret',
  ...writeOptions,
} as const;

const set = defineCommand({
  usage: 'set <name>',
  summary: 'Create a secret or replace its value',
  details: [
    'The value is read from standard input, as in `skein secret set NAME < FILE`, without its final newline. On a terminal, the command prompts for it and does not show it.',
    'Without `--trigger` or `--unlimited`, the secret keeps its limit.',
  ],
  arguments: { name: 'Letters, digits and underscores' },
  examples: [
    ['Type the value at a prompt', 'skein secret set DEPLOY_TOKEN'],
    [
      'Keep it from all runs but those of one trigger',
      'skein secret set DEPLOY_TOKEN --trigger deploy',
    ],
  ],
  options: limitOptions,
  async run({ io, flags, write, print }, name) {
    checkSecretName(name);
    const triggers = limitFrom(flags);
    const value = await readSecretValue(io, name);
    if (value === undefined) return exitCodes.interrupted;
    checkSecretValue(value);
    const body = { value, ...(triggers !== undefined && { triggers }) };
    const changed = await write('PUT /api/v1/secrets/{secret}', { secret: name, body });
    const limited = changed.triggers && `, which ${limitText(changed)}`;
    print(changed, name, `Set the secret ${name}${limited ?? ''}`);
    warnIfUntrusted(io, changed);
    if (triggers) warnOfRunners(io, name, triggers);
    if (Buffer.byteLength(value) < SHORT_BYTES)
      line(io.stderr, `The value is shorter than ${SHORT_BYTES} bytes, so logs may reveal it.`);
    return exitCodes.ok;
  },
});

const limit = defineCommand({
  usage: 'limit <name>',
  summary: 'Limit a secret to triggers, or remove its limit',
  details: [
    'The triggers replace those of an earlier limit, and only an admin may then change them. The value stays as it is.',
    "A runner can still read the secret by running a module beside a trigger's modules, because they share a user.",
  ],
  arguments: { name: 'The name of a secret, as shown by `skein secret list`' },
  reference: 'src/cli/commands/automation/secret-limit.md',
  examples: [
    [
      'Limit a secret to two triggers',
      'skein secret limit DEPLOY_TOKEN --trigger deploy --trigger rollback',
    ],
    ['Let any run use it again', 'skein secret limit DEPLOY_TOKEN --unlimited'],
  ],
  options: limitOptions,
  async run({ io, flags, write, print }, name) {
    checkSecretName(name);
    const triggers = limitFrom(flags);
    if (triggers === undefined)
      throw usageError('no limit was given', 'Add --trigger NAME, or --unlimited.');
    const changed = await write('PUT /api/v1/secrets/{secret}/limit', {
      secret: name,
      body: { triggers },
    });
    print(changed, name, `The secret ${name} ${limitText(changed)}`);
    warnIfUntrusted(io, changed);
    if (triggers) warnOfRunners(io, name, triggers);
  },
});

const limitColumn = {
  head: 'LIMITED TO',
  cell: ({ triggers }: SecretListJson['secrets'][number]) =>
    triggers === undefined ? '-' : triggers.join(',') || '(no trigger)',
};

const list = defineCommand({
  usage: 'list',
  alias: 'ls',
  summary: 'List the secrets, without their values',
  examples: [['List the secrets', 'skein secret list']],
  options: readOptions,
  async run({ io, client, flags, printList }) {
    const whole = await client.call('GET /api/v1/secrets');
    printList({
      whole,
      rows: whole.secrets,
      columns: [
        { head: 'NAME', cell: ({ name }) => name },
        { head: 'STATE', cell: ({ state }) => state },
        { head: 'AGE', cell: ({ updatedAt }) => ageCell(updatedAt, io.now()) },
        { head: 'SET BY', cell: ({ updatedBy }) => updatedBy },
        { head: 'ID', cell: ({ id }) => id },
        ...(whole.secrets.some(({ triggers }) => triggers) ? [limitColumn] : []),
      ],
      name: ({ name }) => name,
      empty: 'No secrets. Create one with `skein secret set NAME`.',
    });
    if (isHumanReadable(flags.output))
      for (const advice of new Set(whole.secrets.flatMap(adviceOn))) line(io.stderr, advice);
  },
});

const remove = defineCommand({
  usage: 'rm <name>',
  alias: 'remove',
  summary: 'Remove a secret',
  details: ['Modules that name the secret and have not started yet will fail.'],
  arguments: { name: 'The name of a secret, as shown by `skein secret list`' },
  examples: [['Remove a secret', 'skein secret rm DEPLOY_TOKEN']],
  options: {
    '--id <id>': 'Remove only this secret, if a merge left several with the same name',
    ...writeOptions,
  },
  async run({ io, client, write, flags, print }, name) {
    checkSecretName(name);
    const changed = await write('DELETE /api/v1/secrets/{secret}', {
      secret: name,
      query: { id: flags.id },
    });
    const undone = await warnIfUndone(
      { io, flags },
      `The secret ${name} exists again`,
      async () => {
        const { secrets } = await client.call('GET /api/v1/secrets');
        return secrets.some((one) => one.name === name && (!flags.id || one.id === flags.id));
      },
    );
    print(changed, name, undone ?? `Removed the secret ${name}`);
    if (undone === undefined && changed.usedBy !== undefined)
      line(
        io.stderr,
        `These triggers use ${name}, and cannot start runs until you set it again: ${changed.usedBy.join(', ')}`,
      );
  },
});

export const secretCommand = defineCommand({
  usage: 'secret',
  summary: 'Set, limit, list and remove secrets',
  details: [
    'A secret is a value that is stored encrypted, masked in logs, and given only to the modules that read `${{ secrets.NAME }}`. Anyone who may submit a run can read any secret that is not limited to triggers.',
  ],
  reference: 'src/cli/commands/automation/secret.md',
  subcommands: [set, limit, list, remove],
});

/** Returns the triggers that the flags name, null for `--unlimited`, and otherwise undefined. */
function limitFrom({
  trigger = [],
  unlimited,
}: FlagsOf<typeof limitOptions>): string[] | null | undefined {
  if (unlimited === true && trigger.length > 0)
    throw usageError('--trigger and --unlimited contradict each other', 'Give only one of them.');
  for (const name of trigger) checkTriggerName(name);
  if (unlimited === true) return null;
  return trigger.length === 0 ? undefined : checkedLimit(trigger);
}

function limitText({ triggers }: SecretChangedJson): string {
  if (triggers === undefined) return 'can be used by any run';
  return triggers.length === 0 ? 'no trigger may use' : `is limited to ${triggers.join(', ')}`;
}

function warnIfUntrusted(io: CliIo, { name, untrusted = [] }: SecretChangedJson): void {
  for (const trigger of untrusted)
    line(
      io.stderr,
      `Trigger ${trigger} does not get ${name} yet, because no admin is known to have added it. Review it, and add it again with \`skein trigger add\`.`,
    );
}

function warnOfRunners(io: CliIo, name: string, [trigger]: readonly string[]): void {
  line(
    io.stderr,
    `warning: a runner can still read ${name} by running a module on a node that uses it, because all modules there share one user, even with --module-user. Give people who must not read it a limited token instead: \`skein token create NAME --start ${trigger}\`.`,
  );
}

function adviceOn({
  name,
  state,
  key,
  conflicts,
  triggers,
}: SecretListJson['secrets'][number]): string[] {
  const again = `\`skein secret set ${name}\``;
  switch (state) {
    case 'ok':
      return [];
    case 'conflict': {
      const others = conflicts.map(({ updatedBy }) => updatedBy).join(', ');
      return [
        `${name} was also set by ${others} during a partition, and that value is not used.${triggers ? ' The limits of both sides apply.' : ''} Resolve the conflict with ${again}.`,
      ];
    }
    case 'duplicate':
      return [
        `${name} cannot be used, because several secrets have that name since a merge. Run ${again}, or \`skein secret rm ${name} --id ID\`.`,
      ];
    case 'unreadable':
      return [
        `${name} is encrypted with the cluster key ${key}, which this node does not have. Start a node that had that key, or run ${again}.`,
      ];
  }
}
