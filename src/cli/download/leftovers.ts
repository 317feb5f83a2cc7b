/** Moves, removes or names the files that an earlier download of the same results has left in a directory. */
import fs from 'node:fs';
import path from 'node:path';
import { filesOf } from '../../core/cell/spec/files/files.ts';
import {
  resultIdentities,
  type LeftoverAction,
  type ResultIdentity,
  type SavedResult,
} from '../../core/cell/spec/shares/result-identity.ts';
import type { RunSpec } from '../../core/cell/spec/types.ts';
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import { formatCount } from '../../core/text/count.ts';
import { commaList, firstLines } from '../../core/text/list.ts';
import { errorMessage, tryOr } from '../../errors.ts';
import type { ModuleJson } from '../../http/views/runs.ts';
import { REPLACED_DIRECTORY } from '../../core/lib/paths/system-files.ts';
import {
  canRecord,
  updateRecord,
  withLatestGeneration,
  withoutPaths,
  withUnknownGenerations,
} from '../../io/results/leftovers/result-record.ts';
import { linkVersion, sweepLeftovers, type Sweep } from '../../io/results/leftovers/sweep.ts';
import { line, type CliIo } from '../io.ts';
import { oneLine } from '../output/format.ts';
import { isBackupName, type Replaced } from './backup-file.ts';
import { readResults, writeResults } from './download-record.ts';

const FILES_SHOWN_MAX = 10;

/** A file or symlink, with a path that is absolute or below the directory. */
interface Entry {
  readonly path: string;
  readonly cid?: string;
}

export class DownloadLeftovers {
  readonly #io: CliIo;
  readonly #folder: string;
  readonly #saved: SavedResult[] = [];
  readonly #directories = new Set<string>();
  readonly #found = new Set<string>();
  readonly #inputs = new Set<string>();
  /** The backup of each file that was replaced. */
  readonly #backups = new Map<string, string>();

  constructor(io: CliIo, folder: string) {
    this.#io = io;
    this.#folder = folder;
  }

  /** Notes what was at the path of a downloaded file. */
  noteReplaced(file: string, replaced: Replaced): void {
    if (replaced === 'same') this.#found.add(this.#below(file));
    else if (replaced !== undefined)
      this.#backups.set(this.#below(file), this.#below(replaced.backup));
  }

  /** Notes a file that was sent to the run, which is therefore still in use. */
  noteInput(file: string): void {
    this.#inputs.add(this.#below(file));
  }

  /** Adds a result whose files are all in place. */
  add(identity: ResultIdentity, entries: readonly Entry[], folders: readonly Entry[] = []): void {
    const files: [string, string][] = [];
    for (const { path: where, cid } of entries) {
      const file = path.resolve(this.#folder, where);
      const isLink = tryOr(() => fs.lstatSync(file).isSymbolicLink(), false);
      const version = isLink ? linkVersion(file) : cid;
      const below = this.#below(file);
      if (version !== undefined && canRecord(below)) files.push([below, version]);
    }
    this.#saved.push({ ...identity, files });
    for (const folder of folders) this.#directories.add(folder.path);
  }

  /** Records the results, and reports or removes their leftovers. */
  async finish(
    action: LeftoverAction | undefined = 'warn',
    signal: AbortSignal,
    scope?: 'file',
  ): Promise<void> {
    if (this.#saved.length === 0) return;
    const { env, stderr } = this.#io;
    const earlier = readResults(env, this.#folder).map((result) =>
      withUnknownGenerations(action === 'remove' ? this.#withBackups(result) : result),
    );
    const { record, leftovers } = updateRecord(earlier, this.#saved, this.#found, {
      scope,
      action,
    });
    const unused = leftovers.filter((leftover) => !this.#inputs.has(leftover.path));
    const sweep = await sweepLeftovers(
      this.#folder,
      { record, leftovers: unused },
      { action, directories: this.#directories, signal },
    );
    for (const text of this.#linesOf(sweep)) line(stderr, text);
    try {
      writeResults(env, this.#folder, withoutPaths(record, sweep.gone).map(withLatestGeneration));
    } catch (error) {
      // A download also works with a read-only home directory.
      if (action === 'remove')
        line(stderr, `warning: --leftovers cannot record this download: ${errorMessage(error)}`);
    }
  }

  /** A backup of a downloaded file is a file of the earlier result too. */
  #withBackups(result: SavedResult): SavedResult {
    const backups = result.files.flatMap(([file, version]) => {
      const backup = this.#backups.get(file);
      return backup !== undefined && canRecord(backup) ? [[backup, version] as const] : [];
    });
    return { ...result, files: [...result.files, ...backups] };
  }

  #linesOf({ removed, moved, remaining }: Sweep): string[] {
    const lines: string[] = [];
    const gone = new Set(removed);
    const replaced = [...this.#backups].filter(
      ([, backup]) => backup.startsWith(`${REPLACED_DIRECTORY}/`) && !gone.has(backup),
    );
    const hidden = [...moved, ...replaced.map(([file]) => file)];
    if (hidden.length > 0) {
      const count = formatCount(hidden.length, 'file');
      const names = oneLine(commaList(hidden.sort(), FILES_SHOWN_MAX));
      lines.push(`Moved ${count} of an earlier result to ${REPLACED_DIRECTORY}: ${names}`);
    }
    if (removed.length > 0) {
      const count = formatCount(removed.length, 'file');
      const names = oneLine(commaList(removed, FILES_SHOWN_MAX));
      lines.push(`Removed ${count} of an earlier result: ${names}`);
    }
    // Each backup was reported when it was made.
    const shown = remaining.filter((file) => !isBackupName(file.path));
    if (shown.length === 0) return lines;
    const names = shown.map((file) => oneLine(file.path + (file.reason && ` (${file.reason})`)));
    lines.push(
      `warning: ${this.#folder} still has ${formatCount(shown.length, 'file')} of an earlier result:`,
      ...firstLines(names, FILES_SHOWN_MAX, { indent: '  ' }),
    );
    if (shown.some(({ reason }) => reason === ''))
      lines.push(
        '  Add `--leftovers remove` to remove them, or `--leftovers keep` to accept them.',
      );
    return lines;
  }

  #below(file: string): string {
    return path.relative(this.#folder, file).replaceAll(path.sep, '/');
  }
}

/** Returns a function that identifies the final artifacts of a run. */
export function finalIdentities(
  spec: RunSpec,
): (maker: ModuleJson, output: string) => ResultIdentity {
  const modules = new Map(spec.modules.map((module) => [module.name, module]));
  const byOutput = new Map<string, (item: string) => ResultIdentity>();
  return ({ name, item, phase }, output) => {
    const module = modules.get(item?.of ?? name)!;
    const identityOf = getOrCreate(byOutput, `${output} ${module.name}`, () => {
      const declared = filesOf(module).outputs.find((each) => each.name === output)!;
      return resultIdentities(spec.name, module, declared);
    });
    const identity = identityOf(item?.name ?? '');
    return isComplete(phase) ? identity : { ...identity, name: null };
  };
}

/** Identifies an artifact that is downloaded to a directory of its own. */
export function directoryIdentity(
  pipeline: string,
  { item, phase }: ModuleJson,
  directory: string,
): ResultIdentity {
  return {
    owner: JSON.stringify({ pipeline, directory }),
    name: isComplete(phase) ? (item?.name ?? '') : null,
    key: directory,
    depth: directory.split('/').length,
  };
}

function isComplete(phase: ModuleJson['phase']): boolean {
  return phase === 'succeeded' || phase === 'cached';
}
