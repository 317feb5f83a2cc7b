/** `skein token create|list|revoke`: manages the tokens of the cluster. */
import { randomUUID } from 'node:crypto';
import { Option, type Command } from 'commander';
import { shortSpan } from '../../../core/text/duration.ts';
import type {
  TokenCreatedJson,
  TokenListJson,
  TokenRevokedJson,
} from '../../../http/routes/access.ts';
import { digestOf, newClusterToken, roles, type Role } from '../../../io/key/cluster-token.ts';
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

interface TokenFlags extends EndpointFlags {
  readonly output: Format;
}

interface CreateFlags extends TokenFlags {
  readonly role: Role;
}

interface RevokeFlags extends TokenFlags {
  readonly id?: string;
}

export const addToken: AddCommand = (program, context) => {
  const token = program.command('token').document({
    summary: 'Create, list and revoke access tokens',
    details: [
      'A token gives a person or a program a role on every node of the cluster. The CLI reads it from `SKEIN_HTTP_TOKEN`, and the web UI asks for it.',
    ],
  });
  const verb = (command: Command): Command => withNode(command.addOption(outputOption()));
  verb(
    token
      .command('create <name>')
      .document({
        summary: 'Create a token and print it once',
        details: [
          'A `viewer` reads runs, logs and artifacts. A `runner` also submits and controls runs, and so can run any command on the nodes. An `admin` can do everything. A `worker` can only register HTTP workers and work on their claims.',
        ],
        arguments: { name: 'Who will use the token, as shown in runs and in the audit log' },
        examples: [['Let a CI server submit runs', 'skein token create ci --role runner']],
      })
      .addOption(
        new Option('--role <role>', 'Set what the token may do')
          .choices(roles)
          .makeOptionMandatory(),
      ),
  ).action(action(context, (name: string, flags: CreateFlags) => create(context.io, name, flags)));
  verb(
    token
      .command('list')
      .alias('ls')
      .document({
        summary: 'List the tokens and their roles',
        examples: [['List the tokens', 'skein token list']],
      }),
  ).action(action(context, (flags: TokenFlags) => list(context.io, flags)));
  verb(
    token
      .command('revoke <name>')
      .document({
        summary: 'Revoke a token, and end its browser sessions and streams',
        arguments: { name: 'The name of a token, as shown by `skein token list`' },
        examples: [['Revoke a token', 'skein token revoke ci']],
      })
      .option('--id <id>', 'Revoke only this token, if a merge left several with the same name'),
  ).action(action(context, (name: string, flags: RevokeFlags) => revoke(context.io, name, flags)));
};

/** Generates the token here and sends only its digest, so that the request is safe to repeat. */
async function create(io: CliIo, name: string, flags: CreateFlags): Promise<ExitCode> {
  const token = newClusterToken();
  const made = await clientFor(io, flags).post<TokenCreatedJson>('/api/v1/tokens', {
    body: { name, role: flags.role, sha256: digestOf(token) },
    headers: { 'idempotency-key': randomUUID() },
  });
  printOne(io, flags.output, { ...made, token }, token, () => token);
  if (isHumanReadable(flags.output))
    line(
      io.stderr,
      `Created the ${made.role} token ${name}. Save it now, because it cannot be shown again.`,
    );
  return exitCodes.ok;
}

async function list(io: CliIo, flags: TokenFlags): Promise<ExitCode> {
  const whole = await clientFor(io, flags).get<TokenListJson>('/api/v1/tokens');
  printList(io, flags.output, {
    whole,
    rows: whole.tokens,
    columns: [
      { head: 'NAME', cell: ({ name }) => name },
      { head: 'ROLE', cell: ({ role }) => role },
      {
        head: 'AGE',
        cell: ({ createdAt }) =>
          createdAt === null ? '' : shortSpan(io.now() - timeOf(createdAt)),
      },
      { head: 'CREATED BY', cell: ({ createdBy }) => createdBy },
      { head: 'ID', cell: ({ id }) => id },
    ],
    name: ({ name }) => name,
    empty: 'No tokens. Create one with `skein token create NAME --role ROLE`.',
  });
  return exitCodes.ok;
}

async function revoke(io: CliIo, name: string, flags: RevokeFlags): Promise<ExitCode> {
  const query = flags.id === undefined ? '' : `?id=${encodeURIComponent(flags.id)}`;
  const revoked = await clientFor(io, flags).delete<TokenRevokedJson>(
    `/api/v1/tokens/${encodeURIComponent(name)}${query}`,
    { headers: { 'idempotency-key': randomUUID() } },
  );
  printOne(io, flags.output, revoked, name, () => `Revoked the token ${name}`);
  if (revoked.warning !== undefined) line(io.stderr, revoked.warning.message);
  return exitCodes.ok;
}
