/** `skein audit`: lists who changed what. */
import { AUDIT_ENTRIES_MAX } from '../../../core/cell/spec/limits.ts';
import { auditSentence } from '../../../core/text/audit.ts';
import { localTime } from '../../output/format.ts';
import { pointInTime, readOptions, wholeNumber } from '../../options.ts';
import { defineCommand } from '../../command.ts';

export const auditCommand = defineCommand({
  usage: 'audit',
  summary: 'List who changed what, newest first',
  details: [
    `The cluster keeps the last ${AUDIT_ENTRIES_MAX} administrative changes, and as many other changes.`,
  ],
  reference: 'src/cli/commands/access/audit.md',
  examples: [
    ['List the latest changes', 'skein audit'],
    ['Find out who cancelled runs today', 'skein audit --action cancel --since 24h'],
    ["Add each change's action, full ID and client address", 'skein audit -o wide'],
  ],
  options: {
    '--by <name>': 'Show only the changes of this token or user',
    '--action <action>': 'Show only this action, such as `runs.cancel` or `tokens`',
    '--since <time>': {
      help: 'Show only changes since a duration ago, today, yesterday or a date',
      parse: pointInTime,
    },
    '--limit <count>': {
      help: 'Show at most this many changes',
      parse: wholeNumber(1, 2 * AUDIT_ENTRIES_MAX),
      default: 100,
    },
    ...readOptions,
  },
  async run({ io, client, flags, printList }) {
    const since = flags.since && new Date(flags.since(io.now())).toISOString();
    const query = { limit: flags.limit, by: flags.by, action: flags.action, since };
    const whole = await client.call('GET /api/v1/audit', { query });
    printList({
      whole,
      rows: whole.entries,
      columns: [
        { head: 'TIME', cell: ({ at }) => localTime(at) },
        { head: 'BY', cell: ({ by }) => by },
        { head: 'CHANGE', cell: auditSentence },
        { head: 'ACTION', cell: ({ action }) => action, wide: true },
        { head: 'TARGET', cell: ({ target }) => target, wide: true },
        { head: 'ADDRESS', cell: ({ address }) => address, wide: true },
        { head: 'NODE', cell: ({ node }) => node, wide: true },
      ],
      name: ({ target }) => target,
      empty: 'No changes.',
    });
  },
});
