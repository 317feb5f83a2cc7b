/** Reads `wait`, which makes a module wait for an approval, an event or a duration. */
import { SkeinError } from '../../../../errors.ts';
import { APPROVER_NAME, EVENT_NAME, type Wait } from '../../../../records/automation/wait.ts';
import {
  APPROVERS_MAX,
  WAIT_MESSAGE_LENGTH_MAX,
} from '../../../../records/automation/wait-limits.ts';
import { evaluateEnv } from '../../../expressions/expressions.ts';
import { renamedTemplate } from '../../../expressions/renaming.ts';
import { hasExpression, parseTemplate, templateReferences } from '../../../expressions/syntax.ts';
import { templateWithWrittenNumbers } from '../../../params/number-params.ts';
import { readsAny } from '../../../params/placeholders.ts';
import { Fields } from '../../../text/map-reader.ts';
import { quote, type Problems, type Span } from '../../../text/problems.ts';
import { checkTemplate } from '../../references.ts';
import * as types from '../../value-types.ts';
import { defineField, dependencyKeys, type CompileContext } from '../field.ts';
import { DELAY_MS_MAX } from '../../../../records/limits.ts';

export interface Waiting {
  /** What the module waits for. The message may contain expressions over parameters. */
  readonly wait?: Wait;
}

export interface WaitDraft {
  readonly messageSpan?: Span | undefined;
}

const FORM = '`approval`, { message: TEXT }, { event: NAME } or { duration: 10m }';
const APPROVAL: Wait = { kind: 'approval', event: '', durationMs: 0, message: '' };

/** The keys that a module may have beside `wait`. The others describe an execution. */
const companions: readonly string[] = [
  'name',
  'description',
  'todo',
  ...dependencyKeys,
  'continue-on-error',
  'timeout',
  'timeout-minutes',
];

const waitType = types.map({
  event: {
    type: types.matching(EVENT_NAME),
    description: 'Waits until `skein runs signal` sends the event of this name.',
  },
  duration: { type: types.duration, description: 'Waits for this long.' },
  message: {
    type: types.text({ maxLength: WAIT_MESSAGE_LENGTH_MAX }),
    description:
      'The text that is shown while the module waits. Without `event` and `duration`, the module waits for approval. Expressions may use `params` and `git`.',
    expressions: true,
  },
  approvers: {
    type: types.oneOrList(types.matching(APPROVER_NAME), { maxItems: APPROVERS_MAX }),
    description:
      'The only names that may approve or reject: tokens, or `USER@NODE` for the owner of a node. One answer is enough. By default, any runner may answer.',
  },
});

export const waitField = defineField({
  keys: {
    wait: {
      type: types.anyOf(types.choice(['approval']), waitType),
      description:
        'Waits for an approval, an event or a duration instead of running anything. The module holds no slot, and has no timeout by default.',
      reference: 'src/pipeline/fields/module/action/wait.md',
    },
  },
  draft(fields): WaitDraft {
    const node = fields.get('wait');
    if (node?.kind !== 'map') return {};
    return { messageSpan: node.entries.find(({ key }) => key === 'message')?.value.span };
  },
  read(fields, problems): Waiting {
    if (fields.get('wait') === undefined) return {};
    for (const key of fields.keys)
      if (key !== 'wait' && !companions.includes(key))
        problems.add(fields.keySpan(key), `${fields.label(key)} cannot be used with \`wait\``, {
          allowed: companions.join(', '),
          hint: 'a module with `wait` runs nothing; put the work into a module that needs it',
        });
    return { wait: readWait(fields, problems) };
  },
  check({ module: { wait }, messageSpan }, { scope, text, problems }) {
    if (wait === undefined || messageSpan === undefined) return;
    const label = `${scope.label}: \`wait\`: \`message\``;
    const unknown = unknownAtSubmit(wait.message);
    if (unknown === undefined)
      return checkTemplate(wait.message, messageSpan, text, { ...scope, label }, problems);
    problems.add(messageSpan, `${label}: \`${unknown}\` is not known when a run is submitted`, {
      allowed: '`params` and `git`',
    });
  },
  rewrite: ({ wait }, rename) =>
    wait === undefined ? {} : { wait: { ...wait, message: renamedTemplate(wait.message, rename) } },
  compile: ({ name, wait }, context) =>
    wait === undefined ? {} : { wait: { ...wait, message: messageOf(name, wait, context) } },
  toJson({ wait }) {
    if (wait === undefined) return {};
    const { kind, event, durationMs, message, approvers } = wait;
    if (kind === 'approval' && message === '' && approvers === undefined)
      return { wait: 'approval' };
    return {
      wait: {
        ...(kind === 'event' && { event }),
        ...(kind === 'duration' && { duration: `${durationMs}ms` }),
        ...(message !== '' && { message }),
        ...(approvers && { approvers: [...approvers] }),
      },
    };
  },
});

/** Removes the printed defaults that a module with `wait` cannot have. */
export function withoutExecutionKeys<T>(json: Readonly<Record<string, T>>): Record<string, T> {
  const kept = ([key]: [string, T]): boolean => key === 'wait' || companions.includes(key);
  return 'wait' in json ? Object.fromEntries(Object.entries(json).filter(kept)) : json;
}

function readWait(fields: Fields, problems: Problems): Wait {
  const node = fields.get('wait')!;
  if (node.kind === 'scalar' && node.value === 'approval') return APPROVAL;
  if (node.kind !== 'map' || node.entries.length === 0)
    return (
      fields.wrong(node, 'wait', 'does not say what to wait for', { allowed: FORM }) ?? APPROVAL
    );
  const map = new Fields(node, fields.label('wait'), { known: types.keyNames(waitType) }, problems);
  const message = map.text('message') ?? '';
  if (message.length > WAIT_MESSAGE_LENGTH_MAX || !message.isWellFormed())
    map.wrong(map.get('message')!, 'message', 'is too long or is not valid text', {
      allowed: `at most ${WAIT_MESSAGE_LENGTH_MAX} characters`,
    });
  const event = map.text('event');
  const durationMs = map.duration('duration', { min: 0, max: DELAY_MS_MAX });
  if (event !== undefined && durationMs !== undefined)
    problems.add(map.keySpan('duration'), `${map.where} has both \`event\` and \`duration\``, {
      hint: 'to limit the wait for an event, set `timeout` on the module',
    });
  if (event !== undefined && !EVENT_NAME.test(event))
    map.wrong(map.get('event')!, 'event', 'is not a valid event name', {
      allowed: '1 to 100 letters, digits and _ . -',
    });
  const approvers = readApprovers(map, problems);
  if (approvers !== undefined && (event ?? durationMs) !== undefined)
    problems.add(map.keySpan('approvers'), `${map.where} has \`approvers\`, but is no approval`, {
      hint: 'remove `event` and `duration`, or `approvers`',
    });
  if (event !== undefined) return { ...APPROVAL, kind: 'event', event, message };
  if (durationMs === undefined) return { ...APPROVAL, message, ...(approvers && { approvers }) };
  return { ...APPROVAL, kind: 'duration', durationMs: Math.round(durationMs), message };
}

/** Expressions are not allowed, because a user who starts a run could then choose its approvers. */
function readApprovers(map: Fields, problems: Problems): string[] | undefined {
  if (!map.keys.includes('approvers')) return undefined;
  const label = map.label('approvers');
  const allowed = 'names of tokens, or USER@NODE, without expressions';
  const node = map.get('approvers');
  if (node === undefined || (node.kind === 'list' && node.items.length === 0))
    problems.add(map.keySpan('approvers'), `${label} names nobody`, { allowed });
  const names = map.texts('approvers', APPROVERS_MAX) ?? [];
  for (const { text, span } of names)
    if (!APPROVER_NAME.test(text))
      problems.add(span, `${label}: ${quote(text)} is not a valid name`, { allowed });
  return [...new Set(names.map(({ text }) => text))];
}

function expressionsIn(template: string): string[] {
  if (!hasExpression(template)) return [];
  return parseTemplate(template).flatMap((part) => (part.kind === 'literal' ? [] : [part.text]));
}

/** Returns the first context in a message that has no value at submission. */
function unknownAtSubmit(template: string): string | undefined {
  // `checkTemplate` reports syntax errors with a better message.
  return templateReferences(template).find(
    ({ context }) => context !== 'params' && context !== 'git',
  )?.context;
}

/**
 * Evaluates a message. It stays as written if it reads a parameter that is missing in a preview.
 * @throws SkeinError PARAM_INVALID
 */
function messageOf(name: string, { message }: Wait, context: CompileContext): string {
  const { params, numbers, standIns } = context;
  const expressions = expressionsIn(message);
  if (expressions.length === 0 || expressions.some((text) => readsAny(text, standIns)))
    return message;
  const wrong = (why: string, cause?: unknown): SkeinError =>
    new SkeinError(
      'PARAM_INVALID',
      `module ${quote(name)}: \`wait\`: \`message\` ${why}`,
      {},
      { cause },
    );
  // A reusable pipeline may have been given an output as its parameter.
  const unknown = unknownAtSubmit(message);
  if (unknown !== undefined)
    throw wrong(`uses \`${unknown}\`, which is not known when a run is submitted`);
  let text: string;
  try {
    const env = { text: templateWithWrittenNumbers(message, numbers) };
    text = evaluateEnv(env, { params, needs: {}, run: { id: '', name: '' } })['text'] ?? '';
  } catch (error) {
    throw wrong(`is invalid: ${(error as Error).message.replace(/^env text: /, '')}`, error);
  }
  if (text.length <= WAIT_MESSAGE_LENGTH_MAX) return text;
  throw wrong(`has ${text.length} characters; the limit is ${WAIT_MESSAGE_LENGTH_MAX}`);
}
