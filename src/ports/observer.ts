/**
 * The port for logging and metrics. The core and the runtime only notify the observer, and
 * src/io/metrics turns the notes into log lines and metrics.
 */
export interface Observer {
  notify(note: Note): void;
}

export type NoteLevel = 'debug' | 'info' | 'warn' | 'error';

export interface Note {
  readonly level: NoteLevel;
  /** The stable kebab-case event code, such as `leader-elected` or `frame-dropped`. */
  readonly event: string;
  /** A human-readable message of one sentence. */
  readonly message: string;
  /** Structured fields that are logged with the message. */
  readonly data?: Readonly<Record<string, unknown>>;
}
