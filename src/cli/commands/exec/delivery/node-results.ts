/** Downloads the results of `skein exec --all-nodes` into one directory for each node. */
import path from 'node:path';
import type { Writable } from 'node:stream';
import { finished } from 'node:stream/promises';
import type { LeftoverAction } from '../../../../core/cell/spec/shares/result-identity.ts';
import type { RunSpec } from '../../../../core/cell/spec/types.ts';
import type { ModuleJson, RunJson } from '../../../../http/views/runs.ts';
import { TerminalOutput } from '../../../../terminal/output.ts';
import type { Client } from '../../../../client/client.ts';
import type { Staging } from '../../../download/staging.ts';
import { Trees } from '../../../../client/download/trees.ts';
import type { CliIo } from '../../../io.ts';
import { Batch } from '../batches/batch.ts';
import { Delivery } from './results.ts';
import { OrderedStdout } from './stdout.ts';
import { storedCommand, storedLayout } from './stored-layout.ts';

/** The subdirectory for the files of a failed command, and for those that have no other place. */
const ASIDE = 'skein-incomplete';

interface NodeItem {
  readonly node: string;
  readonly module: ModuleJson;
}

export function nodeItems({ moduleList }: RunJson): NodeItem[] {
  return moduleList.flatMap((module) =>
    module.item === null ? [] : { node: module.item.name ?? module.name, module },
  );
}

/** Returns a directory name for each node. They differ even on a disk that ignores case. */
export function directoryNames(nodes: readonly string[]): string[] {
  const used = new Set<string>();
  return nodes.map((node) => {
    const safe = node.replaceAll(/[^\w.@-]|^\.|\.$/g, '_');
    let name = safe;
    for (let again = 2; used.has(name.toLowerCase()); again++) name = `${safe}~${again}`;
    used.add(name.toLowerCase());
    return name;
  });
}

interface NodeResults {
  readonly view: RunJson;
  readonly spec: RunSpec;
  readonly folder: string;
  /** The directory for temporary files. */
  readonly stagesIn: string;
  readonly signal: AbortSignal;
  /** The items to download, by default all. */
  readonly only?: ReadonlySet<string> | undefined;
  /** It is absent if `folder` is new. */
  readonly leftovers?: LeftoverAction;
  /** Called for each node that has standard output. `write` writes it to a stream and ends that. */
  readonly onStdout: (stdout: {
    readonly node: string;
    readonly directory: string;
    readonly staging: Staging;
    readonly write: (stream: Writable) => Promise<void>;
  }) => Promise<void>;
}

/** Returns the number of files, and whether all results of successful commands are in place. */
export async function deliverByNode(
  io: CliIo,
  client: Client,
  { view, spec, folder, stagesIn, signal, only, leftovers, onStdout }: NodeResults,
): Promise<{ readonly files: number; readonly isComplete: boolean }> {
  const items = nodeItems(view);
  const directories = directoryNames(items.map(({ node }) => node));
  const trees = new Trees(client, signal);
  let files = 0;
  let isComplete = true;
  for (const [at, { node, module }] of items.entries()) {
    const hasEnded = module.phase === 'succeeded' || module.phase === 'failed';
    if (!hasEnded || only?.has(module.name) === false) continue;
    const home = path.join(folder, directories[at]!);
    const batch = new Batch();
    const delivery = new Delivery({ io, client, batch, home, isConfined: true, stagesIn });
    const abort = (): void => delivery.staging.abort();
    signal.addEventListener('abort', abort);
    try {
      const layout = await storedLayout(view.runId, spec, home, trees);
      delivery.begin({ ...layout, tasks: [{ module: module.name, number: 1 }] }, ASIDE);
      await delivery.complete([module]);
      if (batch.ended.get(1)?.stdout !== undefined)
        await onStdout({
          node,
          directory: home,
          staging: delivery.staging,
          write: (stream) => writeStdout(io, client, batch, stream, signal),
        });
      if (leftovers !== undefined)
        await delivery.sweep({ action: leftovers, command: storedCommand(spec, layout) });
      isComplete = delivery.report(`${node}: `) && isComplete;
      files += batch.results.size;
    } finally {
      signal.removeEventListener('abort', abort);
      await delivery.close();
    }
  }
  return { files, isComplete };
}

async function writeStdout(
  io: CliIo,
  client: Client,
  batch: Batch,
  stream: Writable,
  signal: AbortSignal,
): Promise<void> {
  // A failed write is reported by `finish`.
  const closed = finished(stream).catch(() => undefined);
  const target = { ...io, stdout: new TerminalOutput(stream) };
  await new OrderedStdout(target, client, batch, [1], signal).finish().finally(() => stream.end());
  await closed;
}
