/** `skein audit`: lists who changed what. */
import { AUDIT_ENTRIES_MAX } from '../../../core/cell/spec/limits.ts';
import type { AuditJson } from '../../../http/routes/access.ts';
import type { EndpointFlags } from '../../client/endpoints.ts';
import {
  action,
  clientFor,
  pointInTime,
  wholeNumber,
  withNode,
  type AddCommand,
} from '../../command.ts';
import { exitCodes, type ExitCode } from '../../exit-codes.ts';
import type { CliIo } from '../../io.ts';
import { outputOption, printList, type Format } from '../../output/output.ts';

interface AuditFlags extends EndpointFlags {
  readonly output: Format;
  readonly limit: number;
  readonly since?: (now: number) => number;
  readonly by?: string;
  readonly action?: string;
}

export const addAudit: AddCommand = (program, context) => {
  withNode(
    program
      .command('audit')
      .document({
        summary: 'List who changed what, newest first',
        details: [
          `The cluster keeps the last ${AUDIT_ENTRIES_MAX} administrative changes, and as many other changes.`,
        ],
        examples: [
          ['List the latest changes', 'skein audit'],
          ['Find out who cancelled runs today', 'skein audit --action cancel --since 24h'],
        ],
      })
      .option('--by <name>', 'Show only the changes of this token or user')
      .option('--action <action>', 'Show only this action, such as `runs.cancel` or `tokens`')
      .option('--since <time>', 'Show only changes since a duration ago or a date', pointInTime)
      .option(
        '--limit <count>',
        'Show at most this many changes',
        wholeNumber(1, 2 * AUDIT_ENTRIES_MAX),
        100,
      )
      .addOption(outputOption()),
  ).action(action(context, (flags: AuditFlags) => list(context.io, flags)));
};

async function list(io: CliIo, flags: AuditFlags): Promise<ExitCode> {
  const query = new URLSearchParams({ limit: String(flags.limit) });
  if (flags.by !== undefined) query.set('by', flags.by);
  if (flags.action !== undefined) query.set('action', flags.action);
  if (flags.since !== undefined) query.set('since', new Date(flags.since(io.now())).toISOString());
  const whole = await clientFor(io, flags).get<AuditJson>(`/api/v1/audit?${query.toString()}`);
  printList(io, flags.output, {
    whole,
    rows: whole.entries,
    columns: [
      { head: 'TIME', cell: ({ at }) => at?.replace(/\.\d+/, '') ?? '' },
      { head: 'BY', cell: ({ by }) => by },
      { head: 'ACTION', cell: (entry) => entry.action },
      { head: 'TARGET', cell: ({ target }) => target },
      { head: 'ADDRESS', cell: ({ address }) => address },
      { head: 'NODE', cell: ({ node }) => node, wide: true },
    ],
    name: ({ target }) => target,
    empty: 'No changes.',
  });
  return exitCodes.ok;
}
