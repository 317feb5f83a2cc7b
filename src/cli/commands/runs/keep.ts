/** `skein runs keep|release|kept`: exempts single runs from retention. */
import { formatCount } from '../../../core/text/count.ts';
import { defineCommand } from '../../command.ts';
import { line } from '../../io.ts';
import { readOptions, writeOptions } from '../../options.ts';
import { oneLine } from '../../output/format.ts';
import { ageCell } from '../../output/table.ts';

export const keep = defineCommand({
  usage: 'keep <run>',
  summary: 'Keep a finished run with its artifacts and logs until it is released',
  details: ['A kept run does not expire and cannot be deleted, and its files are never evicted.'],
  reference: 'src/cli/commands/runs/keep.md',
  examples: [['Keep the run that built a release', 'skein runs keep 7f01 --reason "release 2.4"']],
  options: { '--reason <text>': 'Record why the run is kept', ...writeOptions },
  async run({ io, write, flags, print }, run) {
    const body = { reason: flags.reason };
    const found = await write('POST /api/v1/runs/{run}:keep', { run, body });
    if (found.streams === true)
      line(
        io.stderr,
        'warning: this run did not fit on the nodes, so they keep only its record and logs, and no files of delivered items.',
      );
    else if (found.missingFiles > 0)
      line(
        io.stderr,
        `warning: no online node has ${formatCount(found.missingFiles, 'file')} of this run. Files that have already expired cannot be kept.`,
      );
    const text = `run ${found.shortId} is ${found.changed ? '' : 'already '}kept`;
    print(found, found.runId, `${text}; release it with \`skein runs release ${found.shortId}\``);
  },
});

export const release = defineCommand({
  usage: 'release <run>',
  namedRun: 'kept',
  summary: 'Release a kept run',
  details: ['The usual retention applies again, so an old run is removed at once.'],
  examples: [['Release a run', 'skein runs release 7f01']],
  options: writeOptions,
  async run({ write, print }, run) {
    const found = await write('POST /api/v1/runs/{run}:release', { run });
    const text = `run ${found.shortId} was ${found.changed ? 'released' : 'not kept'}`;
    print(found, found.runId, text);
  },
});

export const kept = defineCommand({
  usage: 'kept',
  summary: 'List the kept runs, newest first',
  examples: [['List the kept runs', 'skein runs kept']],
  options: readOptions,
  async run({ io, client, printList }) {
    const whole = await client.call('GET /api/v1/retention/kept');
    printList({
      whole,
      rows: whole.runs,
      columns: [
        { head: 'RUN', cell: ({ shortId }) => shortId },
        { head: 'NAME', cell: ({ name }) => oneLine(name) },
        { head: 'PHASE', cell: ({ phase }) => phase },
        { head: 'AGE', cell: ({ submittedAt }) => ageCell(submittedAt, io.now()) },
        { head: 'REASON', cell: (run) => oneLine(run.kept?.reason ?? '') },
      ],
      name: ({ runId }) => runId,
      empty: 'No runs are kept.',
    });
    for (const { shortId } of whole.runs.filter((run) => run.kept?.isDeleted))
      line(
        io.stderr,
        `warning: run ${shortId} was deleted during a partition, but is still kept; delete it with \`skein runs release ${shortId}\``,
      );
  },
});
