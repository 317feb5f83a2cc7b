/** `skein secret set|list|rm`: manages the secrets of the cluster. */
import { randomUUID } from 'node:crypto';
import type { Command } from 'commander';
import { shortSpan } from '../../../core/text/duration.ts';
import type { SecretChangedJson, SecretListJson } from '../../../http/automation/secrets.ts';
import { checkSecretName, checkSecretValue } from '../../../io/key/secret-checks.ts';
import type { EndpointFlags } from '../../client/endpoints.ts';
import { action, clientFor, withNode, type AddCommand } from '../../command.ts';
import { exitCodes, type ExitCode } from '../../exit-codes.ts';
import { line, type CliIo } from '../../io.ts';
import { timeOf } from '../../output/format.ts';
import {
  isHumanReadable,
  outputOption,
  printList,
  printOne,
  type Format,
} from '../../output/output.ts';
import { readSecretValue } from './read-secret.ts';

/** Values below this size are reported as too short to mask. */
const SHORT_BYTES = 6;

interface SecretFlags extends EndpointFlags {
  readonly output: Format;
}

interface RemoveFlags extends SecretFlags {
  readonly id?: string;
}

export const addSecret: AddCommand = (program, context) => {
  const secret = program.command('secret').document({
    summary: 'Set, list and remove secrets',
    details: [
      'A secret is a value that is stored encrypted, masked in logs, and given only to the modules that read `${{ secrets.NAME }}`. Anyone who may submit a run can read any secret.',
    ],
  });
  const verb = (command: Command): Command => withNode(command.addOption(outputOption()));
  verb(
    secret.command('set <name>').document({
      summary: 'Create a secret or replace its value',
      details: [
        'The value is read from standard input, as in `skein secret set NAME < FILE`, without its final newline. On a terminal, the command prompts for it and does not show it.',
      ],
      arguments: { name: 'Letters, digits and underscores' },
      examples: [['Type the value at a prompt', 'skein secret set DEPLOY_TOKEN']],
    }),
  ).action(action(context, (name: string, flags: SecretFlags) => set(context.io, name, flags)));
  verb(
    secret
      .command('list')
      .alias('ls')
      .document({
        summary: 'List the secrets, without their values',
        examples: [['List the secrets', 'skein secret list']],
      }),
  ).action(action(context, (flags: SecretFlags) => list(context.io, flags)));
  verb(
    secret
      .command('rm <name>')
      .alias('remove')
      .document({
        summary: 'Remove a secret',
        details: ['Modules that name the secret and have not started yet will fail.'],
        arguments: { name: 'The name of a secret, as shown by `skein secret list`' },
        examples: [['Remove a secret', 'skein secret rm DEPLOY_TOKEN']],
      })
      .option('--id <id>', 'Remove only this secret, if a merge left several with the same name'),
  ).action(action(context, (name: string, flags: RemoveFlags) => remove(context.io, name, flags)));
};

async function set(io: CliIo, name: string, flags: SecretFlags): Promise<ExitCode> {
  checkSecretName(name);
  const value = await readSecretValue(io, name);
  if (value === undefined) return exitCodes.interrupted;
  checkSecretValue(value);
  const changed = await clientFor(io, flags).put<SecretChangedJson>(`/api/v1/secrets/${name}`, {
    body: { value },
    headers: { 'idempotency-key': randomUUID() },
  });
  printOne(io, flags.output, changed, name, () => `Set the secret ${name}`);
  if (Buffer.byteLength(value) < SHORT_BYTES)
    line(io.stderr, `The value is shorter than ${SHORT_BYTES} bytes, so logs may reveal it.`);
  if (changed.warning !== undefined) line(io.stderr, changed.warning.message);
  return exitCodes.ok;
}

async function list(io: CliIo, flags: SecretFlags): Promise<ExitCode> {
  const whole = await clientFor(io, flags).get<SecretListJson>('/api/v1/secrets');
  printList(io, flags.output, {
    whole,
    rows: whole.secrets,
    columns: [
      { head: 'NAME', cell: ({ name }) => name },
      { head: 'STATE', cell: ({ state }) => state },
      {
        head: 'AGE',
        cell: ({ updatedAt }) =>
          updatedAt === null ? '' : shortSpan(io.now() - timeOf(updatedAt)),
      },
      { head: 'SET BY', cell: ({ updatedBy }) => updatedBy },
      { head: 'ID', cell: ({ id }) => id },
    ],
    name: ({ name }) => name,
    empty: 'No secrets. Create one with `skein secret set NAME`.',
  });
  if (isHumanReadable(flags.output))
    for (const advice of new Set(whole.secrets.flatMap(adviceOn))) line(io.stderr, advice);
  return exitCodes.ok;
}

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

async function remove(io: CliIo, name: string, flags: RemoveFlags): Promise<ExitCode> {
  checkSecretName(name);
  const query = flags.id === undefined ? '' : `?id=${encodeURIComponent(flags.id)}`;
  const changed = await clientFor(io, flags).delete<SecretChangedJson>(
    `/api/v1/secrets/${name}${query}`,
    { headers: { 'idempotency-key': randomUUID() } },
  );
  printOne(io, flags.output, changed, name, () => `Removed the secret ${name}`);
  if (changed.usedBy !== undefined)
    line(
      io.stderr,
      `These triggers use ${name}, and cannot start runs until you set it again: ${changed.usedBy.join(', ')}`,
    );
  if (changed.warning !== undefined) line(io.stderr, changed.warning.message);
  return exitCodes.ok;
}
