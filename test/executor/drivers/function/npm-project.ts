/** Writes a small project, compiles it, deletes it, and runs its function in a real executor. */
import fs from 'node:fs';
import { dirname, join } from 'node:path';
import type { TestContext } from 'node:test';
import type { RunSpec } from '../../../../src/core/cell/spec/types.ts';
import { executorFileStore } from '../../../../src/executor/node/executor-file-store.ts';
import { compileRun, type CompileOptions } from '../../../../src/pipeline/compile/compile.ts';
import type { BlobPlace } from '../../../../src/pipeline/files/params/param-files.ts';
import { loadPipeline } from '../../../../src/pipeline/load.ts';
import { testBlobs } from '../../../support/node-blobs.ts';
import { bench, execution, temporaryFolder } from '../../harness.ts';

export type Files = Readonly<Record<string, string>>;

/** @param files A text that begins with `-> ` makes a symlink. */
export function project(t: TestContext, files: Files) {
  const directory = temporaryFolder(t);
  process.env['XDG_CACHE_HOME'] = temporaryFolder(t);
  const blobs = testBlobs(join(temporaryFolder(t), 'blobs'));
  const store = executorFileStore(blobs.store);
  const { run, workDir } = bench(t, { files: store });
  const place = { putBytes: (bytes: Uint8Array) => blobs.node.putBytes(bytes) } as BlobPlace;
  const warnings: string[] = [];
  const write = (more: Files): void => {
    for (const [name, text] of Object.entries(more)) {
      const file = join(directory, name);
      fs.mkdirSync(dirname(file), { recursive: true });
      if (text.startsWith('-> ')) fs.symlinkSync(join(directory, text.slice(3)), file, 'junction');
      else fs.writeFileSync(file, text);
    }
  };
  write(files);
  const compile = async (
    uses = ['steps.ts#look'],
    options: CompileOptions = { place },
    keys = {},
  ): Promise<RunSpec> => {
    const modules = Object.fromEntries(
      uses.map((each, at) => [`m${at}`, { uses: `./${each}`, ...keys }]),
    );
    const pipeline = await loadPipeline({ text: JSON.stringify({ modules }), directory });
    return compileRun(pipeline, {}, { ...options, onDoubt: (text) => warnings.push(text) });
  };
  /** Returns the first module's values, or its error message. */
  const call = async ({ modules: [spec], bundles }: RunSpec): Promise<unknown> => {
    fs.rmSync(directory, { recursive: true, force: true });
    const { error, values } = await run(
      execution(spec!.action, { spec: spec!, bundle: (name) => bundles[name] }),
    );
    return error?.message ?? values;
  };
  return { directory, workDir, store, place, warnings, write, compile, call };
}
