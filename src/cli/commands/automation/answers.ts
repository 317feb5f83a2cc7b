/** `skein runs approve|reject|signal`. */
import type { Command } from 'commander';
import { SkeinError } from '../../../errors.ts';
import type { AnswerJson } from '../../../http/automation/answers.ts';
import { sendWrite, withWrite, type WriteFlags } from '../../client/write.ts';
import { action, clientFor, type CommandContext } from '../../command.ts';
import { exitCodes, type ExitCode } from '../../exit-codes.ts';
import type { DocumentedCommand } from '../../help/documented-command.ts';
import type { CliIo } from '../../io.ts';
import { oneLine } from '../../output/format.ts';
import { outputOption, printOne, type Format } from '../../output/output.ts';

interface AnswerFlags extends WriteFlags {
  readonly output: Format;
  readonly comment?: string;
}

const MODULE_ARGUMENT = { module: 'The full name of a module with `wait`' };
const FIRST_COUNTS =
  'The first answer counts. Repeating it changes nothing, and a different answer is refused.';

export function addAnswers(runs: DocumentedCommand, context: CommandContext): void {
  addDecision(
    runs.command('approve <run> <module>').document({
      summary: 'Approve a module that waits for approval',
      arguments: MODULE_ARGUMENT,
      details: [FIRST_COUNTS],
      examples: [['Approve a release', 'skein runs approve 7f01 release --comment "looks good"']],
    }),
    context,
    'approve',
  );
  addDecision(
    runs.command('reject <run> <module>').document({
      summary: 'Reject a module that waits for approval',
      arguments: MODULE_ARGUMENT,
      details: ['The module fails.', FIRST_COUNTS],
      examples: [['Reject a release', 'skein runs reject 7f01 release --comment "not today"']],
    }),
    context,
    'reject',
  );
  withWrite(
    runs
      .command('signal <run> <event> [name=value...]')
      .document({
        summary: 'Send an event to a run',
        arguments: {
          event: 'The name in `wait: { event: NAME }`',
          'name=value': 'A value of the event',
        },
        details: [
          'The values become outputs of the modules that wait for the event. An event that arrives before its wait is kept.',
          FIRST_COUNTS,
        ],
        examples: [['Send an event with a value', 'skein runs signal 7f01 scanned verdict=clean']],
      })
      .addOption(outputOption()),
  ).action(
    action(context, (run: string, event: string, pairs: string[], flags: AnswerFlags) => {
      const path = `events/${encodeURIComponent(event)}:signal`;
      return send(context.io, run, path, `event ${event}`, { values: valuesOf(pairs) }, flags);
    }),
  );
}

function addDecision(command: Command, context: CommandContext, verb: 'approve' | 'reject'): void {
  withWrite(command.addOption(outputOption()))
    .option('--comment <text>', 'Record a comment, which becomes the output `comment`')
    .action(
      action(context, (run: string, module: string, flags: AnswerFlags) => {
        const path = `modules/${encodeURIComponent(module)}:${verb}`;
        return send(
          context.io,
          run,
          path,
          `module ${module}`,
          { comment: flags.comment ?? '' },
          flags,
        );
      }),
    );
}

/** @throws SkeinError OPTION_INVALID */
function valuesOf(pairs: readonly string[]): Record<string, string> {
  const values = new Map<string, string>();
  for (const pair of pairs) {
    const at = pair.indexOf('=');
    if (at < 1)
      throw new SkeinError(
        'OPTION_INVALID',
        `${JSON.stringify(pair)} is not of the form name=value`,
      );
    const name = pair.slice(0, at);
    if (values.has(name))
      throw new SkeinError('OPTION_INVALID', `The value ${JSON.stringify(name)} is given twice`);
    values.set(name, pair.slice(at + 1));
  }
  return Object.fromEntries(values);
}

async function send(
  io: CliIo,
  run: string,
  path: string,
  subject: string,
  body: unknown,
  flags: AnswerFlags,
): Promise<ExitCode> {
  const found = await sendWrite<AnswerJson>(
    io,
    clientFor(io, flags),
    `/api/v1/runs/${encodeURIComponent(run)}/${path}`,
    { body, requestKey: flags.requestKey },
  );
  printOne(io, flags.output, found, found.runId, () => {
    const verb = found.answer === 'received' ? 'sent' : found.answer;
    const how = `${found.changed ? '' : 'already '}${verb} by ${oneLine(found.by)}`;
    const kept = found.isKept ? '; it is kept until a module waits for it' : '';
    return `${oneLine(subject)} of run ${found.shortId} was ${how}${kept}`;
  });
  return exitCodes.ok;
}
