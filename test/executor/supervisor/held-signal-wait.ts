/**
 * A result waits only briefly for the supervisor's stop signal, so on a busy machine a test can send
 * that signal too late. This supervisor lengthens such waits, but adds none.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { pathToFileURL } from 'node:url';
import { programPath } from '../../../src/programs.ts';
import { SIGNAL_SPREAD_MS } from '../../../src/records/limits.ts';
import { supervisorProgram } from '../../support/built.ts';
import { temporaryFolder } from '../harness.ts';

/** Returns a supervisor program in which no wait for a signal ends before the first SIGTERM. */
export function heldSignalWait(t: TestContext): string {
  const program = join(temporaryFolder(t), 'supervisor.mjs');
  const real = pathToFileURL(supervisorProgram ?? programPath('supervisor'));
  writeFileSync(
    program,
    `import { syncBuiltinESMExports } from 'node:module';
    import timers from 'node:timers/promises';
    const signalled = new Promise((resolve) => process.on('SIGTERM', resolve));
    const { setTimeout } = timers;
    timers.setTimeout = (delayMs, ...args) => {
      const elapsed = setTimeout(delayMs, ...args);
      return delayMs === ${SIGNAL_SPREAD_MS} ? elapsed.finally(() => signalled) : elapsed;
    };
    syncBuiltinESMExports();
    await import(${JSON.stringify(real.href)});`,
  );
  return program;
}
