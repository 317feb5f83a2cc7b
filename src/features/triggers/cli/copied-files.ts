/**
 * Remembers the files that `skein trigger add` has copied, so that later commands notice an edit.
 * The record is in the user's cache, because its paths mean nothing on another machine.
 */
import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { line, type CliIo } from '../../../cli/io.ts';
import { oneLine } from '../../../cli/output/format.ts';
import type { ParamFlags } from '../../../cli/params.ts';
import { formatList } from '../../../core/text/list.ts';
import { shellQuote, shellQuoteFile } from '../../../core/text/shell-quote.ts';
import { updateTriggerCommand } from '../../../core/text/trigger-command.ts';
import { tryOr } from '../../../errors.ts';
import { hashFile } from '../../../io/blobs/import-file.ts';
import { cacheRoot } from '../../../io/paths.ts';
import type { BlobPlace, NamedBlob } from '../../../pipeline/files/params/param-files.ts';
import type { Pipeline } from '../../../pipeline/model.ts';
import type { TriggerJson, TriggerSummaryJson } from '../http/trigger-views.ts';

/** A larger file with a new modification time counts as edited, without being read. */
const HASHED_BYTES_MAX = 16 * 1024 * 1024;

interface CopiedFile extends NamedBlob {
  readonly path: string;
  readonly modifiedMs: number;
}

interface CopyRecord {
  /** The version of the trigger that has these copies. */
  readonly version: string;
  readonly pipeline: string;
  /** The absolute path of the pipeline file. */
  readonly file: string;
  /** The task in that file, unless the trigger was added as its default export. */
  readonly task: string | undefined;
  readonly isOneOfAll: boolean | undefined;
  /** The options of `trigger add`, unless they cannot be repeated. */
  readonly options: string | undefined;
  /** The working directory of `trigger add`, if it had parameters, which may be relative paths. */
  readonly directory: string | undefined;
  readonly copies: readonly CopiedFile[];
}

export type AddFlags = ParamFlags & {
  readonly name?: string | undefined;
  readonly all?: boolean | undefined;
  readonly id?: string | undefined;
  readonly skipUnplaceable?: boolean | undefined;
};

export class CopiedFiles {
  readonly #blobs = new Map<string, NamedBlob | undefined>();

  /** Returns a place that notes its uploads. It is a proxy, because a place may have private fields. */
  watching(place: BlobPlace): BlobPlace {
    const noting: Pick<BlobPlace, 'putFiles' | 'putKnown'> = {
      putFiles: async (files) => this.#note(files, await place.putFiles(files)),
      putKnown: async (folder, files, tell) => {
        const paths = files.map(({ file }) => file);
        return this.#note(
          paths,
          await (place.putKnown?.(folder, files, tell) ?? place.putFiles(paths)),
        );
      },
    };
    return new Proxy(place, {
      get(target, key): unknown {
        const value: unknown = Reflect.get(Object.hasOwn(noting, key) ? noting : target, key);
        return typeof value === 'function' ? value.bind(target) : value;
      },
    });
  }

  #note<T extends NamedBlob | undefined>(
    paths: readonly string[],
    blobs: readonly T[],
  ): readonly T[] {
    for (const [at, path] of paths.entries()) this.#blobs.set(path, blobs[at]);
    return blobs;
  }

  /** Saves the record, and returns the sentence that says what was copied. */
  async save(
    io: CliIo,
    { origin, modules }: Pipeline,
    trigger: TriggerJson,
    flags: AddFlags,
    exported?: { readonly file: string; readonly task: string },
  ): Promise<string> {
    const file = resolve(io.cwd, origin.file);
    const functions = modules.flatMap(({ action }) =>
      action.type === 'uses' ? resolve(dirname(file), action.file) : [],
    );
    const copies: CopiedFile[] = [];
    for (const path of new Set([file, ...functions, ...this.#blobs.keys()])) {
      // Temporary files, such as the history for `git: true`, are already gone.
      const stats = tryOr(() => statSync(path), undefined);
      if (stats?.isFile() !== true) continue;
      const blob = this.#blobs.get(path) ?? (await hashIfReadable(path));
      if (blob) copies.push({ path, cid: blob.cid, size: blob.size, modifiedMs: stats.mtimeMs });
    }
    const record: CopyRecord = {
      version: trigger.version,
      pipeline: trigger.pipeline,
      file: resolve(io.cwd, exported?.file ?? file),
      task: exported?.task,
      isOneOfAll: flags.all,
      options: optionsOf(trigger, flags),
      directory: paramOptionsOf(flags) === '' ? undefined : io.cwd,
      copies,
    };
    try {
      mkdirSync(dirname(recordPath(io, trigger)), { recursive: true, mode: 0o700 });
      writeFileSync(recordPath(io, trigger), JSON.stringify(record));
    } catch {
      // The trigger works without the record. Only the warning about edits is lost.
    }
    const copied = namesOf(io, copies) || 'the pipeline';
    return oneLine(
      `It runs a copy of ${copied}. After an edit: ${addCommand(io, trigger, record)}`,
    );
  }
}

/** Warns if this user has added the trigger's current version, and has edited its files since. */
export async function warnOfEdits(io: CliIo, trigger: TriggerSummaryJson): Promise<void> {
  const record = currentRecord(io, trigger);
  if (record === undefined) return;
  const edited: CopiedFile[] = [];
  for (const copy of record.copies) if (await isEdited(copy)) edited.push(copy);
  if (edited.length === 0) return;
  const problem = `${namesOf(io, edited)} changed after the trigger ${trigger.name} was added, so it runs the old copy`;
  line(io.stderr, oneLine(`warning: ${problem}. To update it: ${addCommand(io, trigger, record)}`));
}

/**
 * Returns the trigger's file and the command that adds and runs it again, if this user has added it.
 * @param flags The flags of `trigger run`.
 */
export function localOrigin(
  io: CliIo,
  trigger: TriggerSummaryJson,
  flags: ParamFlags,
): { file: string; triggerUpdate?: string } | undefined {
  const record = currentRecord(io, trigger);
  if (record === undefined) return undefined;
  const file = relative(io.cwd, pipelinePath(record));
  const params = paramOptionsOf(flags);
  if (record.options === undefined || params === undefined) return { file };
  const run = `skein trigger run ${shellQuote(trigger.name)}${params}`;
  return { file, triggerUpdate: `${addCommand(io, trigger, record)} && ${run}` };
}

function pipelinePath({ file, task }: CopyRecord): string {
  return task === undefined ? file : `${file}#${task}`;
}

function currentRecord(io: CliIo, trigger: TriggerSummaryJson): CopyRecord | undefined {
  const read = (): CopyRecord =>
    JSON.parse(readFileSync(recordPath(io, trigger), 'utf8')) as CopyRecord;
  const record = tryOr(read, undefined);
  return record?.version === trigger.version ? record : undefined;
}

/** A missing file is no edit, because a trigger is meant to outlive its directory. */
async function isEdited({ path, cid, size, modifiedMs }: CopiedFile): Promise<boolean> {
  const stats = tryOr(() => statSync(path), undefined);
  if (stats?.isFile() !== true) return false;
  if (stats.size !== size) return true;
  if (stats.mtimeMs === modifiedMs) return false;
  return size > HASHED_BYTES_MAX || (await hashIfReadable(path))?.cid !== cid;
}

function hashIfReadable(path: string): Promise<NamedBlob | undefined> {
  return hashFile(path).catch(() => undefined);
}

function recordPath({ env }: CliIo, { id }: TriggerSummaryJson): string {
  return join(cacheRoot(env), 'triggers', `${encodeURIComponent(id)}.json`);
}

function optionsOf({ name, pipeline }: TriggerJson, flags: AddFlags): string | undefined {
  const params = paramOptionsOf(flags);
  if (params === undefined) return undefined;
  return [
    name === pipeline ? '' : ` --name ${shellQuote(name)}`,
    flags.all === true ? ' --all' : '',
    flags.id === undefined ? '' : ` --id ${shellQuote(flags.id)}`,
    flags.skipUnplaceable === true ? ' --skip-unplaceable' : '',
    params,
  ].join('');
}

/** Returns undefined if the parameters came from a pipe, or if printing would alter them. */
function paramOptionsOf({ param = [], paramsFile }: ParamFlags): string | undefined {
  if (paramsFile === '-' || paramsFile?.startsWith('/dev/') === true) return undefined;
  const options = param.map((each) => `-p ${shellQuote(each)}`);
  if (paramsFile !== undefined) options.unshift(`--params-file ${shellQuoteFile(paramsFile)}`);
  if (options.some((option) => oneLine(option) !== option)) return undefined;
  return options.map((option) => ` ${option}`).join('');
}

function addCommand({ cwd }: CliIo, { name }: TriggerSummaryJson, record: CopyRecord): string {
  const { pipeline, options, directory = cwd } = record;
  const file = record.isOneOfAll === true ? record.file : pipelinePath(record);
  if (options === undefined) return updateTriggerCommand(name, pipeline, relative(cwd, file));
  const add = `skein trigger add ${shellQuoteFile(relative(directory, file))}${options}`;
  return directory === cwd ? add : `(cd ${shellQuoteFile(relative(cwd, directory))} && ${add})`;
}

function namesOf({ cwd }: CliIo, files: readonly CopiedFile[]): string {
  return formatList(files.map(({ path }) => relative(cwd, path)));
}
