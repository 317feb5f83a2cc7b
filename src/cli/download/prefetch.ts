/**
 * Downloads final artifacts while their run is in progress. Their names depend on all the others,
 * so they stay in a staging directory, and only the finished run decides which of them are used.
 */
import type { RunSpec } from '../../core/cell/spec/types.ts';
import type { ModuleJson } from '../../http/views/runs.ts';
import { resultOutputs } from '../../io/results/result-names.ts';
import type { Client } from '../../client/client.ts';
import type { CliIo } from '../io.ts';
import { GroupQueue } from './group-queue.ts';
import { Staging } from './staging.ts';
import { Trees } from '../../client/download/trees.ts';

type FilesRef = ModuleJson['files'][string];

export class Prefetch {
  readonly staging: Staging;
  readonly trees: Trees;
  readonly #queue = new GroupQueue<FilesRef>((refs) => this.#fetch(refs).catch(() => undefined));

  constructor(io: CliIo, client: Client, folder: string) {
    this.staging = new Staging(io, client, folder);
    this.trees = new Trees(client, this.staging.signal);
  }

  /** Returns a listener for the modules that finish, or undefined if none has final artifacts. */
  listener(spec: RunSpec): ((module: string, files: ModuleJson['files']) => void) | undefined {
    const outputs = Map.groupBy(resultOutputs(spec), ({ module }) => spec.modules[module]!.name);
    if (outputs.size === 0) return undefined;
    return (module, files) => {
      for (const { output } of outputs.get(module) ??
        outputs.get(module.replace(/\[\d+\]$/, '')) ??
        [])
        if (Object.hasOwn(files, output)) this.#queue.add(files[output]!);
    };
  }

  /** Resolves when the downloads in progress have ended. */
  settled(): Promise<void> {
    this.#queue.clear();
    return this.#queue.drain();
  }

  async close(): Promise<void> {
    await Promise.all([this.staging.remove(), this.settled()]);
  }

  async #fetch(refs: readonly FilesRef[]): Promise<void> {
    await this.trees.load(refs);
    const files = [];
    for (const ref of refs) files.push((await this.trees.of(ref)).files);
    await this.staging.add(
      files.flat().filter(({ link }) => link === undefined),
      true,
    );
  }
}
