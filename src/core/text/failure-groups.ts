/**
 * Decides which failures are the same, for the command line and the web UI. Only one failure of a
 * group is shown, so failures stay apart when in doubt.
 */
import { collapseOverwrites, withoutColours } from '../lib/terminal-text.ts';

export interface FailureFacts {
  /** The name of the module, or of the `foreach` module if this is an item. */
  readonly module: string;
  /** The name of the item, or ''. */
  readonly item: string;
  readonly error: {
    readonly code: string;
    readonly message: string;
    readonly step?: string | undefined;
  } | null;
  readonly note: string;
  readonly exitCode: number | null;
  readonly tail: string;
  readonly tailOmitted?: boolean | undefined;
  /** Whether the module has `continue-on-error`. */
  readonly mayFail: boolean;
}

/** This many last lines are compared, because the very last ones are often a tool's footer. */
const COMPARED_LINES = 20;
/** Earlier lines are compared only if they match this. */
const ERROR_LINE = /error|exception|fail|fatal|panic|assert/i;
/** Matches a number that identifies an error, as in `HTTP 404` or `TS2322`, or else any number. */
const NUMBER =
  /(\b(?:HTTP|[Ss]tatus|[Cc]ode|[Ee]rrno|[Ee]rror|signal)[ :=]+\d+|\b[A-Z]+\d{3,}\b)|\d+/g;

/**
 * Groups failures that differ only in item names and in numbers such as times and counts. The order
 * is kept, except that allowed failures come last.
 */
export function groupFailures<T>(
  failures: readonly T[],
  factsOf: (failure: T) => FailureFacts,
): T[][] {
  const [fatal, allowed]: [T[][], T[][]] = [[], []];
  const byKey = new Map<string, T[]>();
  for (const failure of failures) {
    const facts = factsOf(failure);
    const keys = facts.tailOmitted === true ? [] : keysOf(facts);
    const group = keys.map((key) => byKey.get(key)).find(Boolean) ?? [];
    if (group.length === 0) {
      (facts.mayFail ? allowed : fatal).push(group);
      for (const key of keys) byKey.set(key, group);
    }
    group.push(failure);
  }
  return [...fatal, ...allowed];
}

/** Returns the message of a failure without the item's name, which its title already shows. */
export function failureMessage({ item, error, note }: FailureFacts): string {
  const message = error?.message ?? note;
  return message.startsWith(`${item}: `) ? message.slice(item.length + 2) : message;
}

/** Returns a key with the item's name and one without, since the name may occur by coincidence. */
function keysOf(facts: FailureFacts): string[] {
  const { module, item, error, exitCode, tail, mayFail } = facts;
  const lines = withoutColours(collapseOverwrites(tail))
    .split('\n')
    .filter((line) => line.trim() !== '')
    .filter((line, at, all) => at >= all.length - COMPARED_LINES || ERROR_LINE.test(line));
  // Without any output, nothing suggests that different modules failed for the same reason.
  const kind = [lines.length === 0 && module, error?.code, error?.step, exitCode, mayFail];
  const words = wordsOf([failureMessage(facts), ...lines].join('\n'));
  const own = new Set(wordsOf(item));
  return [words, words.filter((word) => !own.has(word))].map(
    (compared) => JSON.stringify(kind) + compared.join(' '),
  );
}

function wordsOf(text: string): string[] {
  return text.replaceAll(NUMBER, '$1').match(/[\p{L}\p{N}]+/gu) ?? [];
}
