/** Condenses the events of a test run, so that the reporter prints one line per file. */
import path from 'node:path';
import type { TestEvent } from 'node:test/reporters';

type Result = Extract<TestEvent, { type: 'test:pass' | 'test:fail' }>;

/** Replaces the events of passed tests with a line for their file. Failures, output and totals pass through. */
export async function* withFileLines(
  events: AsyncIterable<TestEvent>,
  files: readonly string[],
  sharesProcess: boolean,
): AsyncGenerator<TestEvent> {
  const entries = new Set(files.map((file) => path.resolve(file)));
  const pending = new Map<string, Result[]>();
  let current = '';
  /** @param owner The file of all pending results. By default, a shared suite gets a line of its own. */
  function* flush(owner?: string): Generator<TestEvent> {
    const groups = owner === undefined ? pending : new Map([[owner, [...pending.values()].flat()]]);
    for (const [file, results] of groups)
      yield { type: 'test:stdout', data: { file, message: fileLine(file, results) } };
    pending.clear();
  }
  for await (const event of events) {
    if (event.type === 'test:start') {
      if (event.data.nesting > 0) continue;
      current = event.data.file ?? '';
      // Files that share a process have no summary, so one ends when the next begins.
      if (sharesProcess && entries.has(current) && !pending.has(current)) yield* flush();
    } else if (event.type === 'test:pass' || event.type === 'test:fail') {
      pending.set(current, [...(pending.get(current) ?? []), event]);
      if (event.type === 'test:fail') yield event;
      // A file that crashes or has no tests is reported as a test with the file's name.
      if (path.resolve(event.data.name) === current)
        yield* flush(sharesProcess ? undefined : current);
    } else if (event.type === 'test:summary') {
      if (pending.size > 0) yield* flush(event.data.file);
      if (event.data.file === undefined) yield event;
    } else if (event.type !== 'test:diagnostic') {
      yield event;
    } else if (event.data.file === undefined) {
      if (sharesProcess) yield* flush();
      yield event;
    }
  }
}

function fileLine(file: string, results: readonly Result[]): string {
  const counts = { passed: 0, failed: 0, skipped: 0 };
  let durationMs = 0;
  for (const { type, data } of results) {
    if (type === 'test:fail') counts.failed++;
    else if (data.skip !== undefined && data.skip !== false) counts.skipped++;
    else if (data.details.type !== 'suite') counts.passed++;
    if (data.nesting === 0) durationMs += data.details.duration_ms;
  }
  const text = Object.entries(counts)
    .filter(([, count]) => count > 0)
    .map(([outcome, count]) => `${count} ${outcome}`)
    .join(', ');
  const status = counts.failed > 0 ? 'FAIL' : 'ok  ';
  return `${status} ${path.relative('.', file)}: ${text} (${(durationMs / 1000).toFixed(1)} s)\n`;
}
