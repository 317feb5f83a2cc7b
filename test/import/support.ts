/** Helpers for the tests that import recorded workflows. */
import type { RunSpec } from '../../src/core/cell/spec/types.ts';
import { compileRun } from '../../src/pipeline/compile/compile.ts';
import { importWorkflow } from '../../src/import/import-recorded.ts';
import type { ImportOptions } from '../../src/import/write-pipeline.ts';
import { load } from '../pipeline/helpers.ts';

/**
 * One task of a WfFormat 1.5 document, with the fields of both its `specification` and `execution`
 * entries.
 */
export interface TaskInit {
  readonly id: string;
  readonly parents?: readonly string[];
  readonly children?: readonly string[];
  readonly [key: string]: unknown;
}

/** Builds a document in the layout of WfFormat 1.5. */
export function document(
  tasks: readonly TaskInit[],
  more: Readonly<Record<string, unknown>> = {},
): string {
  return JSON.stringify({
    name: 'small',
    schemaVersion: '1.5',
    ...more,
    workflow: {
      specification: {
        tasks: tasks.map(({ id, parents = [], children = [] }) => ({
          name: id,
          id,
          parents,
          children,
        })),
      },
      execution: {
        makespanInSeconds: 9,
        executedAt: '2026-01-01T00:00:00Z',
        tasks: tasks.map((task) => ({ runtimeInSeconds: 1, ...task })),
      },
    },
  });
}

/** Imports a recorded workflow, then loads and compiles the resulting pipeline. */
export async function imported(
  text: string,
  options: Partial<ImportOptions> = {},
): Promise<{ spec: RunSpec; yaml: string; notes: readonly string[] }> {
  const { yaml, notes } = importWorkflow(text, { file: 'workflow.json', ...options });
  return { spec: await compileRun(await load(yaml)), yaml, notes };
}

/** Returns the names of each module's dependencies, by module name. */
export function needsOf({ modules }: RunSpec): Record<string, string[]> {
  return Object.fromEntries(
    modules.map(({ name, needs }) => [name, needs.map((need) => modules[need]?.name ?? '?')]),
  );
}
