/**
 * Writes the node's log events (`Note`), either as one JSON object per line or as short readable
 * text.
 */
import { pino } from 'pino';
import type { Note, NoteLevel, Observer } from '../../ports/observer.ts';
import type { TerminalOutput } from '../../terminal/output.ts';
import { styled } from '../../terminal/sanitize.ts';
import { mask, maskText } from './masking.ts';

export interface LogInit {
  /** Log events below this level are dropped. */
  readonly level: NoteLevel;
  readonly format: 'json' | 'pretty';
  readonly output: TerminalOutput;
  /**
   * Returns fields to add to every log line, such as `{ node: 'node1' }`. It is called for each
   * line, because the node's name may not be known at startup.
   */
  readonly bindings?: () => Readonly<Record<string, unknown>>;
  /** Strings that are masked wherever they appear. */
  readonly secrets?: readonly string[];
  /**
   * Whether to use colours in the `pretty` format.
   * @default false
   */
  readonly colour?: boolean;
  /**
   * Whether a person reads the output, rather than a file or a program that needs all fields.
   * @default false
   */
  readonly isTerminal?: boolean;
  /**
   * Returns the wall-clock time in ms.
   * @default Date.now
   */
  readonly now?: () => number;
}

const ranks: Readonly<Record<NoteLevel, number>> = { debug: 0, info: 1, warn: 2, error: 3 };
/** The keys that every log line already uses. */
const reserved: ReadonlySet<string> = new Set(['time', 'level', 'msg', 'event']);

export function logObserver(init: LogInit): Observer {
  const write = init.format === 'json' ? jsonWriter(init) : prettyWriter(init);
  const secrets = init.secrets ?? [];
  return {
    notify(note) {
      if (ranks[note.level] < ranks[init.level]) return;
      const data = mask(note.data ?? {}, secrets) as Record<string, unknown>;
      write({ ...note, message: maskText(note.message, secrets), data });
    },
  };
}

type Write = (note: Note & { readonly data: Readonly<Record<string, unknown>> }) => void;

function jsonWriter({ output, bindings = () => ({}), now = Date.now }: LogInit): Write {
  const logger = pino(
    {
      level: 'debug',
      base: null,
      messageKey: 'msg',
      timestamp: () => `,"time":"${new Date(now()).toISOString()}"`,
      // Errors have already been serialised by `mask`.
      serializers: { err: (err: unknown) => err },
      formatters: { level: (label) => ({ level: label }) },
    },
    { write: (text: string) => output.writeEncoded(text) },
  );
  return ({ level, event, message, data }) => {
    const own = Object.entries(data).map(
      ([key, value]) => [reserved.has(key) ? `${key}_` : key, value] as const,
    );
    logger[level]({ ...bindings(), event, ...Object.fromEntries(own) }, '%s', message);
  };
}

const colours = { debug: 'dim', info: 'cyan', warn: 'yellow', error: 'red' } as const;

/** Fields that describe the consensus protocol and matter only when debugging it. */
const protocolFields: ReadonlySet<string> = new Set([
  'cell',
  'senior',
  'term',
  'session',
  'type',
  'voters',
  'standbys',
  'removed',
]);
/** Fields that the messages about modules give in other words, or that only programs need. */
const moduleFields: ReadonlySet<string> = new Set(['runId', 'module', 'attempt', 'durationMs']);
const MODULE_EVENTS: ReadonlySet<string> = new Set(['module-started', 'module-ended']);
const PEER_ID = /\b12D3Koo\w{45}/;

/**
 * Returns the writer for the human-readable format. It omits protocol fields and peer IDs from
 * `info` lines, and on a terminal the fields that repeat the message, unless the log level is `debug`.
 */
function prettyWriter({
  level: minimum,
  output,
  colour = false,
  isTerminal = false,
  now = Date.now,
}: LogInit): Write {
  const omitsRepeats = isTerminal && minimum !== 'debug';
  const paint = (style: (typeof colours)[NoteLevel], text: string): string =>
    colour ? styled(style, text) : text;
  return ({ level, event, message, data }) => {
    const at = new Date(now());
    const two = (value: number): string => String(value).padStart(2, '0');
    const time = `${two(at.getHours())}:${two(at.getMinutes())}:${two(at.getSeconds())}.${String(at.getMilliseconds()).padStart(3, '0')}`;
    const { err, ...rest } = data;
    const isBrief = level === 'info' && minimum !== 'debug';
    const pairs = Object.entries(rest)
      .filter(([, value]) => value !== message)
      .filter(([key, value]) => !omitsRepeats || !isRepeated({ event, message }, key, value))
      .filter(
        ([key, value]) => !isBrief || !(protocolFields.has(key) || PEER_ID.test(shown(value))),
      )
      .map(([key, value]) => `${key}=${shown(value)}`)
      .join(' ');
    const stack =
      level === 'error' && typeof err === 'object' && err !== null && 'stack' in err
        ? `\n${String(err.stack)}`
        : err === undefined
          ? ''
          : ` ${shown(err)}`;
    const entry = `${paint('dim', time)} ${paint(colours[level], level.toUpperCase().padEnd(5))} ${message}${pairs === '' ? '' : ` ${paint('dim', pairs)}`}${stack}`;
    // Indent continuation lines, so that a newline in user-supplied text cannot forge a log entry.
    output.write(`${entry.replaceAll('\n', '\n  ')}\n`);
  };
}

function isRepeated(
  { event, message }: Pick<Note, 'event' | 'message'>,
  key: string,
  value: unknown,
): boolean {
  if (MODULE_EVENTS.has(event) && moduleFields.has(key)) return true;
  if (typeof value !== 'string' || value === '') return false;
  return inWords(message).includes(inWords(value));
}

/** Puts spaces around each word of a text, so that a search finds only whole words. */
function inWords(text: string): string {
  return ` ${text.replaceAll(/[^\p{L}\p{N}]+/gu, ' ').trim()} `;
}

/** Formats a value: a single word as is, anything else as JSON. */
function shown(value: unknown): string {
  return typeof value === 'string' && /^[^\s"=]+$/.test(value)
    ? value
    : (JSON.stringify(value) ?? 'undefined');
}
