/**
 * The directory of `skein debug`. It is an execution's directory as a node makes it, with a record
 * of the execution and the scripts `run` and `shell`.
 */
import { mkdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { BlobFile } from '../../core/cell/spec/types.ts';
import { singleQuote } from '../../core/text/shell-quote.ts';
import { usageError } from '../../errors.ts';
import { SEAL } from '../../io/blobs/layout.ts';
import type { Execution } from '../../ports/executor.ts';
import { programPath } from '../../programs.ts';
import { isSafePath } from '../../protocol/blobs/tree-codec.ts';
import { programOf } from '../drivers/command/program.ts';
import type { HookTools, Variables } from '../hooks/hook.ts';
import { inputsHook } from '../hooks/inputs.ts';
import { programHook } from '../hooks/program.ts';
import { sourceHook } from '../hooks/source.ts';
import { tempHook } from '../hooks/temp.ts';
import { headOf, readsPaths } from '../node/execution-message.ts';
import { inputsWithItem, placedFile } from '../node/files.ts';
import { CHECKPOINT_VARIABLE, type JobHead, type ProgramHead } from '../shared/messages.ts';
import { placeOf } from '../workdir/place-files.ts';
import { makeExecutionDirectory, type ExecutionDirectory } from '../workdir/working-directory.ts';

const RECORD_FILE = 'execution.json';
/** The hooks that need nothing of a node but its blobs, in the order of the registry. */
const PORTABLE_HOOKS = [tempHook, inputsHook, sourceHook, programHook];

export interface Reproduction {
  readonly execution: Execution;
  readonly nodeName: string;
  readonly folder: ExecutionDirectory;
  /** The environment variables that hold the paths of inputs. */
  readonly places: Variables;
  readonly program: ProgramHead | undefined;
}

/** Saves files below a directory. */
type Download = (files: readonly BlobFile[], directory: string) => Promise<void>;

/** @param path An empty directory. */
export async function createReproduction(
  path: string,
  execution: Execution,
  nodeName: string,
  download: Download,
): Promise<Reproduction> {
  const { spec, params, inputs } = execution;
  const names = [...inputs.map(({ variable }) => variable), spec.checkpoint?.folder ?? []].flat();
  const unsafe = names.find((name) => !isSafePath(name));
  if (unsafe !== undefined)
    throw usageError(`The module names a path outside its directory: ${JSON.stringify(unsafe)}`);
  const blobs = join(path, 'blobs');
  await downloadBlobs(execution, blobs, download);
  const head = jobHeadOf(execution, blobs);
  const folder = makeExecutionDirectory(path, JSON.stringify(params));
  const places = await runHooks(head, folder);
  rmSync(blobs, { recursive: true, force: true });
  if (spec.checkpoint !== undefined) {
    const checkpoint = placeOf(folder.work, spec.checkpoint.folder);
    mkdirSync(checkpoint, { recursive: true });
    places[CHECKPOINT_VARIABLE] = checkpoint;
  }
  const reproduction = { execution, nodeName, folder, places, program: head.program };
  writeFileSync(join(path, RECORD_FILE), JSON.stringify(reproduction));
  for (const action of ['run', 'shell']) {
    const words = [process.execPath, programPath('reproduction'), action, path];
    const script = `#!/bin/sh\nexec ${words.map(singleQuote).join(' ')}\n`;
    writeFileSync(join(path, action), script, { mode: 0o700 });
  }
  return reproduction;
}

export function readReproduction(path: string): Reproduction {
  return JSON.parse(readFileSync(join(path, RECORD_FILE), 'utf8')) as Reproduction;
}

async function downloadBlobs(
  execution: Execution,
  directory: string,
  download: Download,
): Promise<void> {
  const files = inputsWithItem(execution).flatMap((input) => input.files);
  const sizes = new Map(files.map(({ cid, size }) => [cid, size]));
  const blobs = Array.from(sizes, ([cid, size]) => ({ path: cid, cid, size, executable: false }));
  await download(blobs, directory);
  // The hooks accept only blobs that are marked as intact.
  for (const { cid } of blobs) utimesSync(join(directory, cid), SEAL, SEAL);
}

function jobHeadOf(execution: Execution, blobs: string): JobHead {
  const { spec, item, inputs } = execution;
  const store = { pathOf: (cid: string): string => join(blobs, cid) };
  return {
    ...headOf(spec),
    readsPaths: readsPaths(execution),
    inputs: inputsWithItem(execution).map(({ variable, single, files, folders = [] }) => ({
      variable,
      single,
      files: [...files, ...folders].map((entry) => placedFile(entry, () => store)),
    })),
    ...(spec.invocation && { program: programOf(spec.invocation, item, inputs) }),
  };
}

async function runHooks(
  head: JobHead,
  folder: ExecutionDirectory,
): Promise<Record<string, string>> {
  const ignore = (): void => undefined;
  const tools: HookTools = { folder: folder.path, onCached: ignore, onCheckpoint: ignore };
  const { signal } = new AbortController();
  const variables: Record<string, string> = {};
  for (const create of PORTABLE_HOOKS)
    Object.assign(variables, await create(head, 0, tools)?.beforeStart?.(folder, signal, ignore));
  return variables;
}
