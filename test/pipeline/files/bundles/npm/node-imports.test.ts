/** Tests searches for the imports that Node.js follows from a package's files. */
import assert from 'node:assert/strict';
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import test from 'node:test';
import type { ImportGraph } from '../../../../../src/pipeline/files/bundles/npm/import-graph.ts';
import {
  NodeImports,
  type NodeImport,
} from '../../../../../src/pipeline/files/bundles/npm/node-imports.ts';

test('overlapping searches find the same imports as sequential ones', async (t) => {
  const directory = realpathSync(mkdtempSync(path.join(tmpdir(), 'skein-imports-')));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const write = (name: string, code: string): string => {
    writeFileSync(path.join(directory, name), code);
    return path.join(directory, name);
  };
  const outer = write('outer.mjs', "import './inner.mjs';");
  const inner = write('inner.mjs', "import './leaf.mjs';");
  const leaf = write('leaf.mjs', '');

  const graph = { entryPoint: path.join(directory, 'task.mjs'), importsOf: () => [] };
  const sequential = new NodeImports(graph as unknown as ImportGraph);
  const fromOuter = await sequential.reachedFrom([outer]);
  const fromInner = await sequential.reachedFrom([inner]);
  assert.deepEqual(
    fromOuter.map(({ found }) => found?.target),
    [inner, leaf],
  );

  // A search asks for the entry point whenever it finds or loads a file. Starting another search
  // at each of those moments makes one of them meet a file that is only partly read.
  const overlapping: Promise<NodeImport[]>[] = [];
  let isFirstSearching = true;
  let isStarting = false;
  const startAnother = (): void => {
    if (!isFirstSearching) return;
    isStarting = true;
    overlapping.push(imports.reachedFrom([inner]));
    isStarting = false;
  };
  const imports: NodeImports = new NodeImports({
    importsOf: graph.importsOf,
    get entryPoint(): string {
      if (!isStarting) queueMicrotask(startAnother);
      return graph.entryPoint;
    },
  } as unknown as ImportGraph);
  const first = await imports.reachedFrom([outer]);
  isFirstSearching = false;
  assert.deepEqual(first, fromOuter);
  assert.ok(overlapping.length > 1);
  for (const found of await Promise.all(overlapping)) assert.deepEqual(found, fromInner);
});
