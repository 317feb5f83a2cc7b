/** Helpers for the tests that import GitHub Actions, GitLab CI and Argo workflows. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import type { TestContext } from 'node:test';
import { compileRun } from '../../src/pipeline/compile/compile.ts';
import { importPipeline } from '../../src/import/import-definition.ts';
import { loadPipeline } from '../../src/pipeline/load.ts';
import { folderWith } from '../pipeline/helpers.ts';

export interface Written {
  readonly yaml: string;
  /** The import notes, each formatted as `LINE what: instead`. */
  readonly notes: readonly string[];
}

/**
 * Imports a workflow, validates the result together with its reusable pipelines, and returns the
 * main pipeline.
 */
export async function importWritten(
  context: TestContext,
  text: string,
  beside: Readonly<Record<string, string>> = {},
): Promise<Written & { readonly folder: string }> {
  const files = importPipeline(text, 'ci.yml', (file) => beside[file]);
  const folder = await folderWith(
    context,
    Object.fromEntries(files.map(({ name, yaml }) => [name === '' ? 'pipeline.yaml' : name, yaml])),
  );
  await loadPipeline(path.join(folder, 'pipeline.yaml'));
  const [first] = files;
  assert.ok(first !== undefined);
  return {
    yaml: first.yaml,
    notes: first.notes.map(
      ({ file, line, what, instead }) =>
        `${file}${file === '' ? '' : ':'}${line} ${what}: ${instead}`,
    ),
    folder,
  };
}

/** Checks the syntax of every module's command with `bash -n`, and returns the errors. */
export async function unreadable(yaml: string, folder: string): Promise<string[]> {
  const alone = yaml.replaceAll(/^ *source: .*\n/gm, '').replaceAll(/hashFiles\([^)]*\)/g, "'-'");
  const pipeline = await loadPipeline({ text: alone, file: path.join(folder, 'pipeline.yaml') });
  const { modules } = await compileRun(pipeline, {}, { isOnlySeen: true });
  return modules.flatMap(({ name, action }) => {
    const commands = action.type === 'steps' ? action.steps : action.type === 'run' ? [action] : [];
    return commands.flatMap(({ command }) => {
      const { status, stderr } = spawnSync('bash', ['-n'], { input: command, encoding: 'utf8' });
      return status === 0 ? [] : [`${name}: ${stderr}`];
    });
  });
}
