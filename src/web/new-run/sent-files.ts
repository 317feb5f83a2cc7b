/** Files for a parameter, on their way to the node or there. */
import { tell } from '../api/api.ts';
import { upload } from '../api/upload.ts';

/** Files that are sent at the same time. */
const AT_ONCE = 3;

/** As a run names them. */
export interface KnownFiles {
  readonly cid: string;
  readonly name: string;
  readonly size: number;
  readonly count: number;
}

/** Those that a run had: they are there already. */
export function knownFiles(ref: KnownFiles): SentFiles {
  const { name, size, count } = ref;
  return {
    names: name === '' ? Array.from({ length: count }, () => '') : [name],
    bytes: size,
    sent: size,
    value: ref,
    fault: '',
    giveUp: () => undefined,
  };
}

export interface SentFiles {
  readonly names: readonly string[];
  readonly bytes: number;
  readonly sent: number;
  /** What the parameter gets; undefined until all is there. */
  readonly value?: { readonly cid: string; readonly name?: string };
  /** Why they did not get there; '' otherwise. */
  readonly fault: string;
  readonly giveUp: () => void;
}

/** @param told how far they are, until they are given up. */
export function sendFiles(
  type: string,
  files: readonly File[],
  told: (state: SentFiles) => void,
): void {
  const ended = new AbortController();
  let state: SentFiles = {
    names: files.map(({ name }) => name),
    bytes: files.reduce((sum, { size }) => sum + size, 0),
    sent: 0,
    fault: '',
    giveUp: () => ended.abort(),
  };
  const change = (part: Partial<SentFiles>): void => {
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

async function uploadAll(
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
  const { cid } = (await tell('blobs:list', { files })) as { readonly cid: string };
  return { cid };
}

/** Within the folder that was chosen, as `skein run -p photos=FOLDER` has it. */
function pathOf({ name, webkitRelativePath: path }: File): string {
  return path === '' ? name : path.slice(path.indexOf('/') + 1);
}
