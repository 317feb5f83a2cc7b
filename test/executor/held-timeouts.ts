/**
 * A timeout starts with its execution, so on a busy machine it can expire before the process has set
 * its traps. This supervisor lets a timeout expire only after the test has released it.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { pathToFileURL } from 'node:url';
import { programPath } from '../../src/programs.ts';
import { supervisorProgram } from '../support/built.ts';
import { temporaryFolder } from './harness.ts';

/** The timeout that is held. No other timer of the supervisor has this delay. */
export const HELD_TIMEOUT_MS = 600;

export interface HeldTimeouts {
  /** The program to pass to `bench`. */
  readonly supervisorProgram: string;
  /** A path that a module can create to release the timeouts. */
  readonly gate: string;
  readonly release: () => void;
}

/** Returns a supervisor in which timers of `HELD_TIMEOUT_MS` start again until they are released. */
export function heldTimeouts(t: TestContext): HeldTimeouts {
  const folder = temporaryFolder(t);
  const [program, gate] = [join(folder, 'supervisor.mjs'), join(folder, 'gate')];
  const real = pathToFileURL(supervisorProgram ?? programPath('supervisor'));
  writeFileSync(
    program,
    `import { existsSync } from 'node:fs';
    const { setTimeout } = globalThis;
    globalThis.setTimeout = (callback, delayMs, ...args) => {
      if (delayMs !== ${HELD_TIMEOUT_MS}) return setTimeout(callback, delayMs, ...args);
      const expire = () => (existsSync(${JSON.stringify(gate)}) ? callback(...args) : timer.refresh());
      const timer = setTimeout(expire, delayMs);
      return timer;
    };
    await import(${JSON.stringify(real.href)});`,
  );
  return { supervisorProgram: program, gate, release: () => writeFileSync(gate, '') };
}
