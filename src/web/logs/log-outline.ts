/** Divides a log into one section per step. This file has no side effects. */
import type { LogEventJson } from '../../http/views/events.ts';
import { logPositionOf, LogWindow, noteBetween } from './log-window.ts';

type StepEvent = Extract<LogEventJson, { type: 'step' }>;

export interface LogSection {
  readonly id: string;
  readonly name: string;
  /** When the step began, or undefined if it was skipped or the section is not a step. */
  readonly at: string | undefined;
  /** The boundary that ended the step, or undefined if it has not ended. */
  readonly end: StepEvent | undefined;
  /** The log position where the section starts, or undefined for a skipped step. */
  readonly from: string | undefined;
  /** The log position where the next section starts, or undefined for the last one. */
  readonly to: string | undefined;
  /** The note to show above the first section of an attempt, or ''. */
  readonly note: string;
  /** Whether the section belongs to the last execution. */
  readonly isLatest: boolean;
}

export interface LogOutline {
  /** The list is empty if the log has no steps. */
  readonly sections: readonly LogSection[];
  readonly services: readonly string[];
  /** The note to show after the last section, or ''. */
  readonly note: string;
}

type Draft = { -readonly [key in keyof LogSection]: LogSection[key] };

/** The sections cover all output, including any that was printed outside a step. */
export function outlineOf(events: readonly LogEventJson[]): LogOutline {
  const window = new LogWindow();
  const services = new Set<string>();
  // A resumed request repeats some boundaries.
  const boundaries = new Map<string, StepEvent>();
  for (const event of events) {
    if (event.type === 'step') boundaries.set(`${event.fence}.${event.number}`, event);
    if (event.type === 'execution') for (const name of event.services ?? []) services.add(name);
    // A node that did not respond to one request may respond to the next.
    if (event.type !== 'lost' || event.why !== 'silent') window.take(event);
  }
  const executions = boundaries.size === 0 ? [] : window.executions;
  const sections = executions.flatMap((execution, index) => {
    const own = sectionsOf(
      execution.fence,
      [...boundaries.values()].filter(({ fence }) => fence === execution.fence),
      index === executions.length - 1,
    );
    own[0]!.note = noteBetween(executions[index - 1], execution);
    return own;
  });
  const readable = sections.filter(({ from }) => from !== undefined);
  for (const [index, section] of readable.entries()) section.to = readable[index + 1]?.from;
  return { sections, services: [...services], note: noteBetween(executions.at(-1), undefined) };
}

function sectionsOf(fence: number, boundaries: readonly StepEvent[], isLatest: boolean): Draft[] {
  const blank = {
    at: undefined,
    end: undefined,
    from: undefined,
    to: undefined,
    note: '',
    isLatest,
  };
  const sections: Draft[] = [];
  for (const boundary of boundaries) {
    const { number, name, offset, at, result } = boundary;
    const id = `${fence}.${number}`;
    const last = sections.at(-1);
    if (result === undefined)
      sections.push({ ...blank, id, name, at, from: logPositionOf(fence, offset) });
    else if (last !== undefined && last.end === undefined) last.end = boundary;
    else sections.push({ ...blank, id, name, end: boundary });
  }
  const start = logPositionOf(fence, 0);
  const first = sections.find(({ from }) => from !== undefined);
  if (first === undefined)
    return [{ ...blank, id: `${fence}`, name: 'Output', from: start }, ...sections];
  first.from = start;
  return sections;
}

/** Returns the section to open: the one with the given line, the failed step, or the last one. */
export function sectionToOpen(
  sections: readonly LogSection[],
  line: string,
  failedStep: string | undefined,
): LogSection | undefined {
  const readable = sections.filter(({ from }) => from !== undefined);
  if (line !== '') return readable.findLast(({ from }) => !isBefore(line, from!));
  const failed = readable.find(
    ({ isLatest, name, end }) => isLatest && name === failedStep && end?.result !== 'success',
  );
  return failed ?? readable.at(-1);
}

function isBefore(one: string, other: string): boolean {
  const [fence = 0, offset = 0] = one.split('.').map(Number);
  const [otherFence = 0, otherOffset = 0] = other.split('.').map(Number);
  return fence === otherFence ? offset < otherOffset : fence < otherFence;
}
