/** Helpers for the tests that import GitHub Actions, GitLab CI and Argo workflows. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { TestContext } from 'node:test';
import type { Json } from '../../../src/core/cell/spec/types.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { evaluateEnv } from '../../../src/pipeline/expressions/expressions.ts';
import { importPipeline } from '../../../src/pipeline/import/import-definition.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { folderWith } from '../helpers.ts';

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

export interface Executed {
  readonly code: number | null;
  readonly printed: string;
  /** The text that the command wrote to `SKEIN_OUTPUT`. */
  readonly output: string;
}

/** Checks the syntax of every module's command with `bash -n`, and returns the errors. */
export async function unreadable(yaml: string, folder: string): Promise<string[]> {
  const alone = yaml.replace('\nsource: .\n', '\n').replaceAll(/hashFiles\([^)]*\)/g, "'-'");
  const pipeline = await loadPipeline({ text: alone, file: path.join(folder, 'pipeline.yaml') });
  const { modules } = await compileRun(pipeline, {}, { isOnlySeen: true });
  return modules.flatMap(({ name, action }) => {
    if (action.type !== 'run') return [];
    const { status, stderr } = spawnSync('bash', ['-n'], {
      input: action.command,
      encoding: 'utf8',
    });
    return status === 0 ? [] : [`${name}: ${stderr}`];
  });
}

/** Runs a module's command as a node would, with its expressions evaluated. */
export async function execute(
  context: TestContext,
  yaml: string,
  module: string,
  given: {
    readonly params?: Readonly<Record<string, Json>>;
    readonly env?: Readonly<Record<string, string>>;
  } = {},
): Promise<Executed> {
  // Remove `source`, because only a real node can provide the source files.
  const alone = yaml.replace('\nsource: .\n', '\n');
  const folder = await folderWith(context, { 'pipeline.yaml': alone, output: '' });
  const { env, modules, params } = await compileRun(
    await loadPipeline(path.join(folder, 'pipeline.yaml')),
    given.params,
  );
  const found = modules.find(({ name }) => name === module);
  assert.ok(found?.action.type === 'run', `no module ${module}`);
  const work = path.join(folder, 'work');
  mkdirSync(work);
  const variables = evaluateEnv({ ...env, ...found.env }, { params, needs: {} });
  const { status, stdout } = spawnSync('bash', ['-eo', 'pipefail', '-c', found.action.command], {
    cwd: work,
    env: {
      PATH: process.env['PATH'],
      SKEIN_OUTPUT: path.join(folder, 'output'),
      SKEIN_WORK_DIR: work,
      ...given.env,
      ...variables,
    },
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  return {
    code: status,
    printed: stdout,
    output: readFileSync(path.join(folder, 'output'), 'utf8'),
  };
}
