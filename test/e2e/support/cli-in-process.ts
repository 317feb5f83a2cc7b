/** Runs the CLI in the test's own process, which saves its startup time. */
import { Readable, Writable } from 'node:stream';
import type { main } from '../../../src/cli/main.ts';
import { TerminalOutput } from '../../../src/terminal/output.ts';

export type CliMain = typeof main;

export async function runInProcess(
  cli: CliMain,
  argv: readonly string[],
  place: { readonly cwd: string; readonly env: Record<string, string> },
): Promise<{ code: number; stdout: string; stderr: string }> {
  const streams = { stdout: '', stderr: '' };
  const output = (name: keyof typeof streams): TerminalOutput =>
    new TerminalOutput(
      new Writable({
        write(chunk: Buffer, _encoding, done): void {
          streams[name] += chunk.toString();
          done();
        },
      }),
    );
  const code = await cli({
    argv,
    io: {
      ...place,
      stdout: output('stdout'),
      stderr: output('stderr'),
      stdin: Readable.from([]),
      now: Date.now,
      onSignal: () => () => undefined,
      ignoresHangup: false,
    },
    startNode: () => Promise.reject(new Error('The node is already running')),
  });
  return { code, ...streams };
}
