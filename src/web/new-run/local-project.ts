/** A directory that the user chose, and the `local` field of the requests that send its files. */
import { PROGRAM_START_BYTES, startsLikeProgram } from '../../core/lib/program-start.ts';
import type { PipelineCheckJson } from '../../http/views/pipelines.ts';
import type { Submission } from '../api/submit.ts';
import { pathOf, uploadAll } from './file-upload.ts';
import { SourceDirectory, type SelectedSource } from './source-directory.ts';

export class LocalProject {
  readonly directory: SourceDirectory<File>;
  /** The files that may be pipelines. */
  readonly pipelines: readonly string[];
  /** The path of the pipeline file, or '' if the text did not come from this directory. */
  readonly pipeline: string;
  readonly local: {
    readonly directory: string;
    readonly listings: Record<string, readonly string[]>;
    readonly files: Record<string, string>;
  };
  readonly #base: string;

  private constructor(
    directory: SourceDirectory<File>,
    pipelines: readonly string[],
    pipeline: string,
  ) {
    this.directory = directory;
    this.pipelines = pipelines;
    this.pipeline = pipeline;
    this.#base = pipeline.replace(/\/?[^/]*$/, '');
    this.local = { directory: `/${directory.name}/${this.#base}`, listings: {}, files: {} };
  }

  static async of(files: readonly File[]): Promise<LocalProject> {
    const [name = ''] = files[0]!.webkitRelativePath.split('/');
    const directory = await SourceDirectory.of(
      name,
      new Map(files.map((file) => [pathOf(file), file])),
    );
    return new LocalProject(directory, directory.pipelines(), '');
  }

  /** The file to open without asking, if there is an obvious one. */
  get defaultPipeline(): string | undefined {
    return (
      this.directory.defaultPipeline ??
      (this.pipelines.length === 1 ? this.pipelines[0] : undefined)
    );
  }

  /** Returns the same directory with another pipeline file. */
  at(pipeline: string): LocalProject {
    return new LocalProject(this.directory, this.pipelines, pipeline);
  }

  /** Adds the Python files that the node requested to `local`. */
  async supply({ listings, files }: NonNullable<PipelineCheckJson['needs']>): Promise<void> {
    for (const name of listings)
      this.local.listings[name] = this.directory.listing(this.#base, name);
    for (const name of files)
      this.local.files[name] = await this.directory.pythonText(this.#base, name);
  }

  select(patterns: readonly string[]): SelectedSource<File> {
    return this.directory.select(this.#base, patterns);
  }

  /** Uploads the source files, and returns the `local` field of the submission. */
  async upload(
    source: SelectedSource<File> | undefined,
    sent: (bytes: number) => void,
  ): Promise<Submission['local']> {
    if (source === undefined) return this.local;
    const described = [];
    for (const [path, file] of source.files)
      described.push({
        path,
        mode: await modeOf(path, file),
        changedUs: Math.min(Math.max(0, file.lastModified) * 1000, Number.MAX_SAFE_INTEGER),
      });
    const ended = new AbortController();
    const cids = await uploadAll([...source.files.values()], ended.signal, (bytes) => {
      if (!ended.signal.aborted) sent(bytes);
    }).finally(() => ended.abort());
    const files = described.map((file, at) => ({ ...file, cid: cids[at]! }));
    return { ...this.local, source: { files, folders: [], links: [] } };
  }
}

/** Browsers do not reveal permissions, so a file is executable if it starts like a program. */
async function modeOf(path: string, file: File): Promise<number> {
  const start = await file
    .slice(0, PROGRAM_START_BYTES)
    .arrayBuffer()
    .catch((cause: unknown) => {
      throw new Error(`${path} has changed or cannot be read. Open the directory again.`, {
        cause,
      });
    });
  return startsLikeProgram(new Uint8Array(start)) ? 0o755 : 0o644;
}
