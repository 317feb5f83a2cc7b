/** Words a notification for people. The result is plain text, which each format then escapes. */
import { subjectText } from '../../../core/cell/occasions/subject.ts';
import { unreachable } from '../../../core/lib/assert.ts';
import { collapseOverwrites } from '../../../core/lib/terminal-text.ts';
import { formatCount } from '../../../core/text/count.ts';
import { secondsText } from '../../../core/text/duration.ts';
import { shellQuote } from '../../../core/text/shell-quote.ts';
import { problemPhrase } from '../../../core/text/trigger-problem.ts';
import { bytesOf } from '../../../pipeline/text/map-reader.ts';
import type { Notification } from '../../../ports/notifier.ts';
import { sanitize } from '../../../terminal/sanitize.ts';
import { TITLE_BYTES_MAX } from './limits.ts';
import { runTitle } from '../../../core/text/run-title.ts';
import { withUserPaths } from '../../../core/lib/paths/exec-item.ts';
import { REDEPLOY_TASKS, updateTriggerCommand } from '../../../core/text/trigger-command.ts';

type Unstarted = NonNullable<Notification['unstarted']>;

const BURST_NOTE =
  'Further failures in this hour are reported together at its end. This is the latest:';

export interface Message {
  /** One line. */
  readonly title: string;
  /** The facts, most important first. This part is cut if the message is too long. */
  readonly details: string;
  /** The commands to type next. */
  readonly commands: readonly string[];
}

export function messageOf(sent: Notification): Message {
  const notification = sent.generated?.by === 'exec' ? withExecPaths(sent) : sent;
  const [title, ...commands] = headline(notification);
  return {
    title: cut(oneLine(title), TITLE_BYTES_MAX),
    details: detailsOf(notification),
    commands: commands.map(oneLine),
  };
}

/** Replaces the internal paths of a `skein exec` run with the user's. */
function withExecPaths(notification: Notification): Notification {
  const { module, reason, error } = notification;
  return {
    ...notification,
    module: withUserPaths(module),
    reason: withUserPaths(reason),
    ...(error && { error: { ...error, message: withUserPaths(error.message) } }),
  };
}

/** Returns the title, followed by the commands. */
function headline(notification: Notification): [string, ...string[]] {
  const { event, run, node, failures, holder, cluster, unstarted, burst } = notification;
  const about = titleSuffix(notification);
  const { pipeline: name = '', id = '' } = run ?? {};
  const pipeline = runTitle({ name, command: notification.generated?.program });
  const module = shellQuote(notification.module);
  const view = `skein runs view ${id}`;
  switch (event) {
    case 'failure': {
      if (notification.summary !== undefined && unstarted !== undefined) {
        const { count } = notification.summary;
        const list = `skein runs list --name ${shellQuote(unstarted.pipeline)}`;
        return [
          `Trigger ${unstarted.trigger} had ${formatCount(count, 'more failure')}`,
          `skein trigger view ${shellQuote(unstarted.trigger)}`,
          `${list} --phase failed`,
          `${list} --phase cancelled`,
        ];
      }
      if (burst !== undefined) {
        const trigger = (run ?? unstarted)?.trigger ?? '';
        return [
          `Trigger ${trigger} failed ${burst} times within an hour`,
          `skein trigger view ${shellQuote(trigger)}`,
          `skein runs list --name ${shellQuote((run ?? unstarted)?.pipeline ?? '')} --phase failed`,
        ];
      }
      if (unstarted !== undefined)
        return [
          `Trigger ${unstarted.trigger} ${unstartedPhrase(unstarted, notification.problem)}${about}`,
          `skein trigger view ${shellQuote(unstarted.trigger)}`,
        ];
      const title = `${pipeline} failed${failures > 1 ? ` ${failures} times in a row` : ''}${about}`;
      const logs = notification.module === '' ? [] : [`skein logs ${id} ${module}`];
      return [title, view, ...logs];
    }
    case 'success':
      return [`${pipeline} succeeded${about}`, view];
    case 'recovery': {
      if (notification.triggerFiles === 'other')
        return [`${pipeline} succeeded, but not with its trigger's files${about}`, view];
      const after = failures === 0 ? 'missed runs' : formatCount(failures, 'failed run');
      return [`${pipeline} recovered after ${after}${about}`, view];
    }
    case 'approval':
      return [
        `${pipeline} is waiting for approval${about}`,
        `skein runs approve ${id} ${module}`,
        `skein runs reject ${id} ${module}`,
      ];
    case 'replaced':
      return [
        `A waiting run of ${pipeline} was replaced by a newer one`,
        `skein runs view ${holder}`,
      ];
    case 'unplaceable':
      return [
        `${pipeline} needs something that no online node has`,
        `skein module explain ${id} ${module}`,
      ];
    case 'offline':
      return [`Node ${node} is offline`, 'skein status'];
    case 'stalled':
      return [`Cluster ${cluster} is stalled`, 'skein status'];
    case 'disk-full':
      return [`The disk of node ${node} is full`, `skein node view ${shellQuote(node)}`];
    case 'state-differs':
      return [`The state of node ${node} differs from that of other nodes`, 'skein status'];
    case 'test':
      return ['Test notification from Skein', 'skein notify list'];
    default:
      return unreachable(event);
  }
}

/** The pipelines of many repositories have the same name, so a commit comes with its trigger. */
function titleSuffix({ run, subject }: Notification): string {
  if (subject === undefined) return '';
  const { trigger = '', pipeline = '' } = run ?? {};
  const namesTrigger = subject.commit !== '' && trigger !== '' && trigger !== pipeline;
  return ` (${namesTrigger ? `trigger ${trigger}, ` : ''}${subjectText(subject)})`;
}

function unstartedPhrase({ cause, occasion, since, time }: Unstarted, problem?: string): string {
  if (problem !== undefined) return problemPhrase(problem);
  switch (cause) {
    case 'late':
      return since === time ? 'missed a scheduled time' : 'missed scheduled times';
    case 'overlap':
    case 'full':
      return occasion.startsWith('schedule ') ? 'is blocked' : 'skipped a delivery';
    case 'replaced':
      return since === time
        ? 'had an unfinished run replaced'
        : 'keeps replacing runs before they finish';
    default:
      return 'could not start its run';
  }
}

/** Returns the scheduled times or the ID of the delivery that has no run. */
function occasionFacts({ occasion, since, time }: Unstarted): Record<string, string> {
  if (occasion.startsWith('webhook ')) return { Delivery: occasion.slice('webhook '.length) };
  if (!occasion.startsWith('schedule ') || since === undefined || time === undefined) return {};
  return { Scheduled: since < time ? `${timeText(since)} to ${timeText(time)}` : timeText(time) };
}

function timeText(at: number): string {
  return `${new Date(at).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
}

function summaryText({ count, since, named }: NonNullable<Notification['summary']>): string {
  return [
    `Not reported separately in the hour from ${timeText(since)}:`,
    ...named.map(({ label }) => `- ${oneLine(label)}`),
    ...(count > named.length ? [`and ${count - named.length} more`] : []),
  ].join('\n');
}

function adviceOf({ event, node, run, triggerFiles, isJob = false }: Notification): string {
  // The message may leave the node just as its network returns.
  if (event === 'stalled')
    return `This is what node ${node} saw at the time below. The stall may be over, and other nodes may still be working, so check \`skein status\` on them before you act.`;
  if (run === undefined || triggerFiles === undefined) return '';
  const file = isJob ? `FILE#${run.pipeline}` : 'FILE';
  const command =
    isJob && run.trigger === run.pipeline
      ? REDEPLOY_TASKS
      : updateTriggerCommand(run.trigger, run.pipeline, file);
  return triggerFiles === 'failed'
    ? `The trigger runs its own copy of the files. After an edit: ${command}`
    : `The trigger's next run will not have the files of this run. To update it: ${command}`;
}

function detailsOf(notification: Notification): string {
  const { run, module, step, node, reason, error, lastLines, holder, cluster, at } = notification;
  const { unstarted, subject, burst, summary } = notification;
  const hasExcerpt = error?.code === 'PIPELINE_INVALID' && error.message.includes('\n');
  const facts = {
    File: subject?.file,
    Repository: subject?.repository,
    Branch: subject?.branch,
    Tag: subject?.tag,
    Commit: subject?.commit,
    ...(unstarted && occasionFacts(unstarted)),
    Module: module,
    Step: step,
    Error: hasExcerpt || error?.message === reason ? '' : error?.message,
    Node: node,
    Run: run && `${run.shortId}, ${secondsText(run.durationMs)} after it was submitted`,
    'Waiting behind': holder,
    Pipeline: unstarted?.pipeline,
    Trigger: run?.trigger,
    'Started by': run?.startedBy,
    Parameters: notification.generated === undefined ? run?.params : '',
    Cluster: cluster,
    Time: timeText(at),
  };
  const lines = Object.entries(facts).flatMap(([label, value = '']) =>
    value === '' ? [] : [`${label}: ${oneLine(value)}`],
  );
  const log = quotedLines(lastLines);
  const parts = [
    burst === undefined ? '' : BURST_NOTE,
    summary === undefined ? '' : summaryText(summary),
    oneLine(reason),
    oneLine(adviceOf(notification)),
    lines.join('\n'),
    hasExcerpt ? `Error:\n${quotedLines(error.message)}` : '',
    log === '| ' ? '' : `End of the log:\n${log}`,
  ];
  return parts.filter((part) => part !== '').join('\n\n');
}

/** The prefix keeps a line of a user's text from passing for a line of the message. */
function quotedLines(text: string): string {
  return plainText(text).trimEnd().replaceAll(/^/gm, '| ');
}

/** Removes terminal codes and other control characters, except for tabs and line feeds. */
export function plainText(text: string): string {
  return sanitize(collapseOverwrites(text)).toWellFormed();
}

function oneLine(text: string): string {
  return plainText(text.replaceAll(/[\r\n\t]+/g, ' ')).trim();
}

/**
 * Joins the details and the commands. It shortens the details so that the commands fit, and omits a
 * long command, because a command that was cut could do something else.
 * @param sizeOf Returns the size of a text as the receiver counts it.
 */
export function bodyOf(
  { details, commands }: Message,
  sizeMax = Infinity,
  sizeOf: (text: string) => number = bytesOf,
): string {
  const fitting = commands.filter((command) => sizeOf(command) <= sizeMax / 4);
  const end = fitting.length === 0 ? '' : `\n\nNext:\n${fitting.join('\n')}`;
  return cut(details, sizeMax - sizeOf(end), sizeOf) + end;
}

/** Cuts a text between two characters, and marks the cut. */
function cut(text: string, sizeMax: number, sizeOf: (text: string) => number = bytesOf): string {
  if (sizeOf(text) <= sizeMax) return text;
  let size = sizeOf('…');
  let kept = '';
  for (const character of text) {
    size += sizeOf(character);
    if (size > sizeMax) break;
    kept += character;
  }
  return `${kept}…`;
}
