/** Builds executions of Python functions. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import type { TestContext } from 'node:test';
import type { Outcome } from '../../../../src/core/cell/spec/types.ts';
import type { Execution } from '../../../../src/ports/executor.ts';
import { execution, type ExecutionOptions } from '../../harness.ts';

/** The reason to skip a test that needs Python, or false. */
export const lacksPython =
  spawnSync('python3', ['-S', '-c', 'import sys; sys.exit(sys.version_info < (3, 9))']).status !==
    0 && 'needs Python 3.9 or later';

/** @param code The text of `steps.py`, or files by path. The first file holds the function. */
export function python(
  code: string | Readonly<Record<string, string>>,
  name: string,
  options?: ExecutionOptions,
): Execution {
  const files = typeof code === 'string' ? { 'steps.py': code } : code;
  const [entry] = Object.keys(files);
  const bundle = JSON.stringify({ entry, files });
  const hash = createHash('sha256').update(bundle).digest('hex');
  return execution(
    { type: 'python', bundle: hash, export: name, sourceName: `./${entry}` },
    { bundle: (asked) => (asked === hash ? bundle : undefined), ...options },
  );
}

/** Sets the PATH that a new executor sees, until the test ends. */
export function usePath(t: TestContext, path: string): void {
  const before = process.env['PATH'];
  process.env['PATH'] = path;
  t.after(() => void (process.env['PATH'] = before));
}

/** Returns the outputs of an execution that must have succeeded. */
export function outputsOf({ error, tail, values }: Outcome): Outcome['values'] {
  assert.equal(error, null, `${error?.message}\n${tail}`);
  return values;
}
