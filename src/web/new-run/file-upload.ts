/** Uploads the files of a parameter and tracks the progress. */
import { isSystemFile } from '../../core/lib/paths/system-files.ts';
import { call } from '../api/api.ts';
import { upload } from '../api/upload.ts';
import type { ModuleJson } from '../../http/views/runs.ts';

/** Maximum number of concurrent uploads. */
const AT_ONCE = 3;

/** A reference to stored files, as it appears in a run's parameters. */
export type KnownFiles = Pick<ModuleJson['files'][string], 'cid' | 'name' | 'size' | 'count'>;

/**
 * Returns a completed upload state for the files of an earlier run, which the cluster already
 * stores.
 */
export function knownFiles(ref: KnownFiles): FileUpload {
  const { name, size, count } = ref;
  return {
    names: name === '' ? Array.from({ length: count }, () => '') : [name],
    bytes: size,
    sent: size,
    value: ref,
    fault: '',
    cancel: () => undefined,
  };
}

export interface FileUpload {
  readonly names: readonly string[];
  readonly bytes: number;
  readonly sent: number;
  /** The parameter's value. It is undefined until all files are uploaded. */
  readonly value?: { readonly cid: string; readonly name?: string };
  /** The error message if the upload failed, or '' otherwise. */
  readonly fault: string;
  readonly cancel: () => void;
}

/**
 * Uploads files for a parameter.
 * @param told Called with each new state until the upload is cancelled.
 */
export function uploadFiles(
  type: string,
  files: readonly File[],
  told: (state: FileUpload) => void,
): void {
  const ended = new AbortController();
  let state: FileUpload = {
    names: files.map(({ name }) => name),
    bytes: files.reduce((sum, { size }) => sum + size, 0),
    sent: 0,
    fault: '',
    cancel: () => ended.abort(),
  };
  const change = (part: Partial<FileUpload>): void => {
    state = { ...state, ...part };
    if (!ended.signal.aborted) told(state);
  };
  change({});
  uploadAll(files, ended.signal, (sent) => change({ sent }))
    .then((cids) =>
      type === 'file'
        ? { cid: cids[0]!, name: files[0]!.name }
        : listOf(files.map((file, at) => ({ path: pathOf(file), cid: cids[at]! }))),
    )
    .then(
      (value) => change({ sent: state.bytes, value }),
      (error: unknown) => {
        change({ fault: error instanceof Error ? error.message : String(error) });
        ended.abort();
      },
    );
}

/** Uploads files a few at a time, and returns their CIDs in order. */
export async function uploadAll(
  files: readonly File[],
  signal: AbortSignal,
  told: (bytes: number) => void,
): Promise<readonly string[]> {
  const cids: string[] = [];
  const gone = files.map(() => 0);
  let total = 0;
  const rest = files.entries();
  const work = async (): Promise<void> => {
    for (const [at, file] of rest) {
      const sent = (bytes: number): void => {
        total += Math.min(bytes, file.size) - gone[at]!;
        gone[at] = Math.min(bytes, file.size);
        told(total);
      };
      cids[at] = (await upload(file, { sent, signal })).cid;
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, work));
  return cids;
}

async function listOf(
  files: readonly { readonly path: string; readonly cid: string }[],
): Promise<{ readonly cid: string }> {
  const { cid } = await call('POST', 'blobs:list', { body: { files } });
  return { cid };
}

/**
 * Returns the file's path relative to the chosen directory, matching `skein run -p
 * photos=DIRECTORY`.
 */
export function pathOf({ name, webkitRelativePath: path }: File): string {
  return path === '' ? name : path.slice(path.indexOf('/') + 1);
}

/** Drops files such as `.DS_Store` from a chosen directory. Individually chosen files are kept. */
export function withoutSystemFiles(files: readonly File[]): readonly File[] {
  return files.filter(
    (file) => file.webkitRelativePath === '' || !pathOf(file).split('/').some(isSystemFile),
  );
}
