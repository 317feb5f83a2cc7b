import type { TestContext } from 'node:test';

/** A test that takes too long for `.ci/run --all`, and runs before a release. */
export interface SoakCase {
  /** Selects the case on the command line. It has only lowercase letters, digits and hyphens. */
  readonly name: string;
  readonly what: string;
  /** Returns the reason why the case cannot run on this machine, or false. */
  readonly impossible?: () => string | false;
  /**
   * A case with a longer limit must divide its work into subtests, because the runner stops when no
   * test has ended for `TEST_MS_MAX`.
   * @default TEST_MS_MAX
   */
  readonly timeoutMs?: number;
  body(t: TestContext): Promise<void>;
}
