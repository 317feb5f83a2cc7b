/** `skein token create|list|revoke`: manages the tokens of the cluster. */
import { roles } from '../../../api/roles.ts';
import { limitsText } from '../../../api/token-limits.ts';
import { usageError } from '../../../errors.ts';
import {
  digestOf,
  newClusterToken,
  TOKEN_COUNT_MAX,
  TOKEN_EXPIRY_MAX,
} from '../../../io/key/cluster-token.ts';
import { line } from '../../io.ts';
import { isHumanReadable } from '../../output/output.ts';
import { ageCell } from '../../output/table.ts';
import { defineCommand } from '../../command.ts';
import {
  futureTime,
  readOptions,
  repeatable,
  requestKey,
  wholeNumber,
  writeOptions,
} from '../../options.ts';
import { warnIfUndone } from '../../client/writes/undone-write.ts';
import { scopeDoubts } from './scope-doubts.ts';

/** Generates the token here and sends only its digest, so that the request is safe to repeat. */
const create = defineCommand({
  usage: 'create <name>',
  summary: 'Create a token and print it once',
  details: [
    'A `viewer` reads runs, logs and artifacts. A `runner` also submits and controls runs, and so can run any command on the nodes. An `admin` can do everything. A `worker` can only register HTTP workers and work on their claims. A `metrics` token reads only `/metrics`.',
    'With `--start` or `--approve`, the token reads only those triggers and their runs, and can change nothing else.',
  ],
  arguments: { name: 'Who will use the token, as shown in runs and in the audit log' },
  reference: 'src/cli/commands/access/token-create.md',
  examples: [
    ['Let a CI server submit runs', 'skein token create ci --role runner'],
    [
      'Let it only start one trigger, for 90 days',
      'skein token create ci --start deploy --param version --expires 90d',
    ],
    ['Let Ada only approve its runs', 'skein token create ada --approve deploy'],
  ],
  options: {
    '--role <role>': {
      help: 'Set what the token may do; required without `--start` and `--approve`',
      choices: roles,
    },
    '--start <trigger>': repeatable('Limit the token to starting this trigger (repeatable)'),
    '--param <name>': repeatable('Allow it to set this parameter with `--start` (repeatable)'),
    '--approve <trigger>': repeatable(
      'Limit the token to approving and rejecting the runs of this trigger (repeatable)',
    ),
    '--expires <when>': {
      help: 'Reject the token after a duration such as 30d, or from a date',
      parse: futureTime,
    },
    '--rate <requests>': {
      help: 'Accept at most this many requests a minute on each node',
      parse: wholeNumber(1, TOKEN_COUNT_MAX),
    },
    '--slots <count>': {
      help: 'Limit its runs to this many slots together',
      reference: 'src/cli/commands/access/token-slots.md',
      parse: wholeNumber(1, TOKEN_COUNT_MAX),
    },
    ...writeOptions,
    '--request-key <key>': {
      help: 'Send this key; unlike other writes, a repeat fails if the name exists',
      parse: requestKey,
    },
  },
  async run({ io, client, write, flags, print }, name) {
    const { start, approve, param: params, expires, rate, slots } = flags;
    const role = flags.role ?? ((start ?? approve) && 'runner');
    if (role === undefined)
      throw usageError(
        'The token needs --role, --start or --approve',
        `For example: skein token create ${name} --role viewer`,
      );
    const limits = {
      ...(start && { start }),
      ...(approve && { approve }),
      ...(params && { params }),
      ...(expires && {
        expiresAt: new Date(Math.min(expires(io.now()), TOKEN_EXPIRY_MAX)).toISOString(),
      }),
      ...(rate && { requestsPerMinute: rate }),
      ...(slots && { slots }),
    };
    const isLimited = Object.keys(limits).length > 0;
    const token = newClusterToken();
    const made = await write('POST /api/v1/tokens', {
      body: { name, role, sha256: digestOf(token), ...(isLimited && { limits }) },
      // Running the command again generates another token, whatever its request key.
      advice: `If \`skein token list\` shows ${name}, revoke it before you repeat the command.`,
    });
    print({ ...made, token }, token, token);
    if (isHumanReadable(flags.output))
      line(
        io.stderr,
        `Created the ${made.role} token ${name}${isLimited ? ` (${limitsText(made.limits, io.now())})` : ''}. Save it now, because it cannot be shown again.`,
      );
    // The token is stored, so a failed check must not fail the command.
    const doubts = await scopeDoubts(client, limits).catch(() => []);
    for (const doubt of doubts) line(io.stderr, `warning: ${doubt}`);
  },
});

const list = defineCommand({
  usage: 'list',
  alias: 'ls',
  summary: 'List the tokens with their roles and limits',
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
        { head: 'LIMITS', cell: ({ limits }) => limitsText(limits, io.now()) || '-' },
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
  reference: 'src/cli/commands/access/token-revoke.md',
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
  reference: 'src/cli/commands/access/token.md',
  subcommands: [create, list, revoke],
});
