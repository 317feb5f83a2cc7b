/** The parts of the process that the client uses. */
export interface ClientIo {
  /** Receives warnings, and the progress of slow downloads. */
  readonly stderr: { write(text: string): void };
  readonly env: Readonly<Record<string, string | undefined>>;
  /**
   * `env` without the locations that the configuration file adds to it.
   * @default env
   */
  readonly givenEnv?: ClientIo['env'];
  readonly cwd: string;
  /** Notes that a file of this size is about to be uploaded or downloaded. */
  readonly transfers?: (bytes: number) => void;
}
