/**
 * Runs the demo and saves its output as the animation in the README. It needs a build.
 *
 *   npm run pictures:demo
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { terminalSvg, type TimedLine } from './terminal-svg.ts';

/** Longer pauses, such as the wait for the user to open the web UI, are shortened to this. */
const PAUSE_MS_MAX = 1500;
/** The demo prints colours only to a terminal. */
const AS_TERMINAL = '--import=data:text/javascript,process.stdout.isTTY=true';

const repository = path.resolve(import.meta.dirname, '../..');

/** Returns the demo's output, without its temporary directory and its login code. */
async function record(directory: string): Promise<TimedLine[]> {
  const demo = spawn(process.execPath, [AS_TERMINAL, 'examples/demo/demo.ts'], {
    cwd: repository,
    env: { ...process.env, TMPDIR: directory, FORCE_COLOR: '1', NO_COLOR: undefined },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const closed = once(demo, 'close');
  const lines: TimedLine[] = [{ atMs: 0, text: '$ npm run demo' }];
  let atMs = 0;
  let previous = performance.now();
  for await (const line of createInterface(demo.stdout)) {
    console.log(line);
    atMs += Math.min(performance.now() - previous, PAUSE_MS_MAX);
    previous = performance.now();
    lines.push({ atMs, text: line.replaceAll(directory, '…').replace(/(?<=#login=)[!-~]+/, '…') });
  }
  await closed;
  assert.equal(demo.exitCode, 0, 'The demo failed, so the recording was not replaced.');
  return lines;
}

const scratch = mkdtempSync(path.join(tmpdir(), 'skein-'));
writeFileSync(path.join(repository, 'docs/images/demo.svg'), terminalSvg(await record(scratch)));
rmSync(scratch, { recursive: true });
