/** `skein token create|list|revoke`: manages the tokens of the cluster. */
import { digestOf, newClusterToken, roles } from '../../../io/key/cluster-token.ts';
import { line } from '../../io.ts';
import { isHumanReadable } from '../../output/output.ts';
import { ageCell } from '../../output/table.ts';
import { defineCommand } from '../../command.ts';
import { readOptions, requestKey, writeOptions } from '../../options.ts';
import { warnIfUndone } from '../../client/undone-write.ts';

/** Generates the token here and sends only its digest, so that the request is safe to repeat. */
const create = defineCommand({
  usage: 'create <name>',
  summary: 'Create a token and print it once',
  details: [
    'A `viewer` reads runs, logs and artifacts. A `runner` also submits and controls runs, and so can run any command on the nodes. An `admin` can do everything. A `worker` can only register HTTP workers and work on their claims.',
  ],
  arguments: { name: 'Who will use the token, as shown in runs and in the audit log' },
  examples: [['Let a CI server submit runs', 'skein token create ci --role runner']],
  options: {
    '--role <role>': { help: 'Set what the token may do', choices: roles, required: true },
    ...writeOptions,
    '--request-key <key>': {
      help: 'Send this key; unlike other writes, a repeat fails if the name exists',
      parse: requestKey,
    },
  },
  async run({ io, write, flags, print }, name) {
    const token = newClusterToken();
    const made = await write('POST /api/v1/tokens', {
      body: { name, role: flags.role, sha256: digestOf(token) },
      // Running the command again generates another token, whatever its request key.
      advice: `If \`skein token list\` shows ${name}, revoke it before you repeat the command.`,
    });
    print({ ...made, token }, token, token);
    if (isHumanReadable(flags.output))
      line(
        io.stderr,
        `Created the ${made.role} token ${name}. Save it now, because it cannot be shown again.`,
      );
  },
});

const list = defineCommand({
  usage: 'list',
  alias: 'ls',
  summary: 'List the tokens and their roles',
  examples: [['List the tokens', 'skein token list']],
  options: readOptions,
  async run({ io, client, printList }) {
    const whole = await client.call('GET /api/v1/tokens');
    printList({
      whole,
      rows: whole.tokens,
      columns: [
        { head: 'NAME', cell: ({ name }) => name },
        { head: 'ROLE', cell: ({ role }) => role },
        { head: 'AGE', cell: ({ createdAt }) => ageCell(createdAt, io.now()) },
        { head: 'CREATED BY', cell: ({ createdBy }) => createdBy },
        { head: 'ID', cell: ({ id }) => id },
      ],
      name: ({ name }) => name,
      empty: 'No tokens. Create one with `skein token create NAME --role ROLE`.',
    });
  },
});

const revoke = defineCommand({
  usage: 'revoke <name>',
  summary: 'Revoke a token, and end its browser sessions and streams',
  arguments: { name: 'The name of a token, as shown by `skein token list`' },
  examples: [['Revoke a token', 'skein token revoke ci']],
  options: {
    '--id <id>': 'Revoke only this token, if a merge left several with the same name',
    ...writeOptions,
  },
  async run({ io, client, write, flags, print }, name) {
    const revoked = await write('DELETE /api/v1/tokens/{token}', {
      token: name,
      query: { id: flags.id },
    });
    const undone = await warnIfUndone({ io, flags }, `The token ${name} exists again`, async () => {
      const { tokens } = await client.call('GET /api/v1/tokens');
      return tokens.some((one) => one.name === name && (!flags.id || one.id === flags.id));
    });
    print(revoked, name, undone ?? `Revoked the token ${name}`);
  },
});

export const tokenCommand = defineCommand({
  usage: 'token',
  summary: 'Create, list and revoke access tokens',
  details: [
    'A token gives a person or a program a role on every node of the cluster. The CLI reads it from `SKEIN_HTTP_TOKEN`, and the web UI asks for it.',
  ],
  subcommands: [create, list, revoke],
});
