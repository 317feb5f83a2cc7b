/** `skein runs approve|reject|signal`. */
import { SkeinError } from '../../../errors.ts';
import type { AnswerJson } from '../../../http/automation/answers.ts';
import { oneLine } from '../../output/format.ts';
import { defineCommand, type Session } from '../../command.ts';
import { writeOptions } from '../../options.ts';

const MODULE_ARGUMENT = { module: 'The full name of a module with `wait`' };
const FIRST_COUNTS =
  'The first answer counts. Repeating it changes nothing, and a different answer is refused.';

const decisionOptions = {
  ...writeOptions,
  '--comment <text>': 'Record a comment, which becomes the output `comment`',
} as const;

export const approve = defineCommand({
  usage: 'approve <run> <module>',
  summary: 'Approve a module that waits for approval',
  arguments: MODULE_ARGUMENT,
  details: [FIRST_COUNTS],
  examples: [['Approve a release', 'skein runs approve 7f01 release --comment "looks good"']],
  options: decisionOptions,
  run: (session, run, module) => decide(session, 'approve', { run, module }),
});

export const reject = defineCommand({
  usage: 'reject <run> <module>',
  summary: 'Reject a module that waits for approval',
  arguments: MODULE_ARGUMENT,
  details: ['The module fails.', FIRST_COUNTS],
  examples: [['Reject a release', 'skein runs reject 7f01 release --comment "not today"']],
  options: decisionOptions,
  run: (session, run, module) => decide(session, 'reject', { run, module }),
});

export const signal = defineCommand({
  usage: 'signal <run> <event> [name=value...]',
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
  options: writeOptions,
  async run({ write, print }, run, event, pairs) {
    const found = await write('POST /api/v1/runs/{run}/events/{event}:signal', {
      run,
      event,
      body: { values: valuesOf(pairs) },
    });
    print(found, found.runId, describe(`event ${event}`, found));
  },
});

async function decide(
  { write, flags, print }: Session<typeof decisionOptions>,
  verb: 'approve' | 'reject',
  params: { readonly run: string; readonly module: string },
): Promise<void> {
  const body = { comment: flags.comment ?? '' };
  const found = await write(`POST /api/v1/runs/{run}/modules/{module}:${verb}`, {
    ...params,
    body,
  });
  print(found, found.runId, describe(`module ${params.module}`, found));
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

function describe(subject: string, found: AnswerJson): string {
  const verb = found.answer === 'received' ? 'sent' : found.answer;
  const how = `${found.changed ? '' : 'already '}${verb} by ${oneLine(found.by)}`;
  const kept = found.isKept ? '; it is kept until a module waits for it' : '';
  return `${oneLine(subject)} of run ${found.shortId} was ${how}${kept}`;
}
