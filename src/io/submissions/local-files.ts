/**
 * The files that a client sends with the text of a pipeline. The client cannot parse the pipeline,
 * so the node answers with what it lacks, and the client repeats the request with those files.
 */
import path from 'node:path';
import * as z from 'zod';
import { toSlashes } from '../../pipeline/files/source/source-filter.ts';
import { SOURCE_FILES_MAX } from '../../pipeline/limits.ts';
import type { PythonFiles } from '../../pipeline/python/python-files.ts';
import { PATH_LENGTH_MAX } from '../../protocol/limits.ts';

const anyPath = z.string().max(PATH_LENGTH_MAX);
const sourcePath = anyPath.refine(
  (text) => text.split('/').every((part) => !/^\.{0,2}$|[\\\0]/.test(part)) && text.isWellFormed(),
  'must be a relative path without . or ..',
);
const entry = {
  path: sourcePath,
  mode: z.int().min(0).max(0o777),
  changedUs: z.int().min(0),
};

export const localFilesSchema = z
  .strictObject({
    directory: anyPath.meta({
      description: "The pipeline's directory on the client. The node never reads this path",
    }),
    listings: z.record(anyPath, z.array(anyPath)).meta({
      description:
        'The `.py` files and the subdirectories (ending in `/`) of each needed directory, by its path relative to `directory`. The key `share:` lists local names that start with `share:`, which then do not refer to shares',
    }),
    files: z.record(anyPath, z.string()).meta({ description: 'The text of each needed file' }),
    source: z
      .strictObject({
        files: z
          .array(z.strictObject({ ...entry, cid: z.string().max(100) }))
          .max(SOURCE_FILES_MAX),
        folders: z.array(z.strictObject(entry)).max(SOURCE_FILES_MAX),
        links: z.array(z.strictObject({ path: sourcePath, to: sourcePath })).max(SOURCE_FILES_MAX),
      })
      .optional()
      .meta({ description: 'What the `source` patterns select, after uploading the files' }),
  })
  .meta({
    description:
      'Python function files and source files. If any are missing, the response is 422 `FILES_NEEDED`, and its `needs` lists the `listings`, `files`, `source` patterns and file `params` to add',
  });

export type LocalFiles = z.infer<typeof localFilesSchema>;

/** Serves the Python files of a request. One that is missing is recorded, and appears to be empty. */
export class SentPythonFiles implements PythonFiles {
  /** The absolute path that stands for the pipeline's directory. */
  readonly directory: string;
  readonly neededListings = new Set<string>();
  readonly neededFiles = new Set<string>();
  readonly #local: LocalFiles;

  constructor(local: LocalFiles) {
    this.directory = path.resolve('/', `./${local.directory.replaceAll(':', '')}`);
    this.#local = local;
  }

  async list(directory: string): Promise<readonly string[]> {
    return this.#take(this.#local.listings, directory, this.neededListings) ?? [];
  }

  async read(file: string): Promise<Uint8Array> {
    return Buffer.from(this.#take(this.#local.files, file, this.neededFiles) ?? '');
  }

  #take<T>(sent: Readonly<Record<string, T>>, place: string, needed: Set<string>): T | undefined {
    const relative = toSlashes(path.relative(this.directory, place)) || '.';
    if (Object.hasOwn(sent, relative)) return sent[relative];
    needed.add(relative);
    return undefined;
  }
}
