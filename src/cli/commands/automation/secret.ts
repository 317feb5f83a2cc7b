/** `skein secret set|list|rm`: manages the secrets of the cluster. */
import type { SecretListJson } from '../../../http/automation/secrets.ts';
import { checkSecretName, checkSecretValue } from '../../../io/key/secret-checks.ts';
import { exitCodes } from '../../exit-codes.ts';
import { line } from '../../io.ts';
import { isHumanReadable } from '../../output/output.ts';
import { readSecretValue } from './read-secret.ts';
import { ageCell } from '../../output/table.ts';
import { defineCommand } from '../../command.ts';
import { readOptions, writeOptions } from '../../options.ts';
import { warnIfUndone } from '../../client/undone-write.ts';

/** Values below this size are reported as too short to mask. */
const SHORT_BYTES = 6;

const set = defineCommand({
  usage: 'set <name>',
  summary: 'Create a secret or replace its value',
  details: [
    'The value is read from standard input, as in `skein secret set NAME < FILE`, without its final newline. On a terminal, the command prompts for it and does not show it.',
  ],
  arguments: { name: 'Letters, digits and underscores' },
  examples: [['Type the value at a prompt', 'skein secret set DEPLOY_TOKEN']],
  options: writeOptions,
  async run({ io, write, print }, name) {
    checkSecretName(name);
    const value = await readSecretValue(io, name);
    if (value === undefined) return exitCodes.interrupted;
    checkSecretValue(value);
    const changed = await write('PUT /api/v1/secrets/{secret}', { secret: name, body: { value } });
    print(changed, name, `Set the secret ${name}`);
    if (Buffer.byteLength(value) < SHORT_BYTES)
      line(io.stderr, `The value is shorter than ${SHORT_BYTES} bytes, so logs may reveal it.`);
    return exitCodes.ok;
  },
});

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
  summary: 'Set, list and remove secrets',
  details: [
    'A secret is a value that is stored encrypted, masked in logs, and given only to the modules that read `${{ secrets.NAME }}`. Anyone who may submit a run can read any secret.',
  ],
  subcommands: [set, list, remove],
});

function adviceOn({ name, state, key, conflicts }: SecretListJson['secrets'][number]): string[] {
  const again = `\`skein secret set ${name}\``;
  switch (state) {
    case 'ok':
      return [];
    case 'conflict': {
      const others = conflicts.map(({ updatedBy }) => updatedBy).join(', ');
      return [
        `${name} was also set by ${others} during a partition, and that value is not used. Resolve the conflict with ${again}.`,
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
