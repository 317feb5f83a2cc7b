/** The temporary directories of a local run, laid out as on a node. */
import { cp, mkdir, mkdtemp, realpath, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { namedPath, OutputFinder, type FoundOutput } from '../../executor/workdir/find-outputs.ts';
import type { FoundSource } from '../../pipeline/files/source/find-source.ts';
import { selects } from '../../pipeline/files/source/source-selection.ts';
import type { PipelineModule } from '../../pipeline/model.ts';
import type { TaskDefinition } from '../definition.ts';

interface LocalArtifact extends FoundOutput {
  /** Whether the output names one file, which then travels without its directories. */
  readonly isFile: boolean;
}

/** The artifacts of one call, by name. */
export type Artifacts = ReadonlyMap<string, LocalArtifact>;

export class LocalFiles {
  readonly #root: string;
  readonly #source: FoundSource | undefined;

  private constructor(root: string, source: FoundSource | undefined) {
    this.#root = root;
    this.#source = source;
  }

  static async create(source: FoundSource | undefined): Promise<LocalFiles> {
    return new LocalFiles(
      await realpath(await mkdtemp(path.join(tmpdir(), 'skein-tasks-'))),
      source,
    );
  }

  newDirectory(): Promise<string> {
    return mkdtemp(this.#root + path.sep);
  }

  /** Copies a module's source files, and returns whether it takes any. */
  async placeSource(
    { source: folder, sourcePaths = [] }: PipelineModule,
    directory: string,
  ): Promise<boolean> {
    if (folder === null || this.#source === undefined) return false;
    const { root, files, folders, links } = this.#source;
    const prefix = folder === '' ? '' : `${folder}/`;
    const isSelected = selects(sourcePaths);
    for (const entry of [...folders.keys(), ...files.keys(), ...links.keys()]) {
      const within = entry.slice(prefix.length);
      if (!entry.startsWith(prefix) || !isSelected(within)) continue;
      const target = path.join(directory, within);
      if (folders.has(entry)) await mkdir(target, { recursive: true });
      else await copy(files.get(entry)?.file ?? path.join(root, entry), target);
    }
    return true;
  }

  remove(): Promise<void> {
    return rm(this.#root, { recursive: true, force: true });
  }
}

/** @throws OutputProblem */
export async function findArtifacts(
  { module }: TaskDefinition,
  directory: string,
): Promise<Artifacts> {
  const finder = new OutputFinder(directory);
  const artifacts = new Map<string, LocalArtifact>();
  for (const [name, output] of Object.entries(module.outputs ?? {})) {
    const { path: pattern, optional = false } =
      typeof output === 'string' ? { path: output } : output;
    const found = await finder.find({ name, pattern, optional });
    artifacts.set(name, { ...found, isFile: found.files.has(namedPath(pattern) ?? '') });
  }
  return artifacts;
}

/**
 * Copies one output of a task into a directory, and returns the path that a dependent gets.
 * @param calls The artifacts of the task's call, or of each of its items.
 */
export async function placeOutput(
  task: TaskDefinition,
  calls: readonly Artifacts[],
  output: string,
  directory: string,
): Promise<string> {
  if (task.list === undefined) return place(calls[0]!.get(output)!, directory);
  const width = String(calls.length - 1).length;
  for (const [index, artifacts] of calls.entries())
    await place(artifacts.get(output)!, path.join(directory, String(index).padStart(width, '0')));
  return directory;
}

async function place(
  { files, folders, isFile }: LocalArtifact,
  directory: string,
): Promise<string> {
  if (isFile) {
    const [name, { real }] = [...files][0]!;
    const target = path.join(directory, path.basename(name));
    await copy(real, target);
    return target;
  }
  for (const name of folders.keys()) await mkdir(path.join(directory, name), { recursive: true });
  for (const [name, { real }] of files) await copy(real, path.join(directory, name));
  return directory;
}

function copy(from: string, to: string): Promise<void> {
  return cp(from, to, { recursive: true, dereference: true, preserveTimestamps: true });
}
