/** Describes how the outputs of an `exec` run correspond to local files. It can be stored as JSON. */
import path from 'node:path';
import type { BlobFolder } from '../../../../core/cell/spec/types.ts';
import type { FoundFile } from '../../../../pipeline/files/params/find-files.ts';
import type { Compiled, Plan } from '../compile.ts';
import { filesOfItem } from '../inputs/local-files.ts';
import type { Invocation } from '../invocation.ts';

/** A file that was sent to a command. Paths are absolute. */
export interface SentFile {
  readonly path: string;
  readonly cid: string;
  readonly size: number;
  readonly executable: boolean;
  /** The permission bits. A stored record may lack them. */
  readonly mode?: number | undefined;
  /** The local file's modification time when it was sent, if that is known. */
  readonly modifiedNs?: string;
  readonly link?: string;
}

export interface RunTask {
  readonly module: string;
  /** The position of the item in the user's list, from 1. The only command also has 1. */
  readonly number: number;
  /** The text of `{}`. It is absent for the only command. */
  readonly argument?: string;
  readonly file?: SentFile;
  /** The other files that only this item got, and the symlinks to directories among them. */
  readonly inputs?: readonly SentFile[];
  readonly links?: Layout['links'];
  /** The version of the item's file, if it is on a share. */
  readonly stamp?: string;
}

export interface Layout {
  readonly runId: string;
  /** The path in the module's working directory that mirrors the current directory. */
  readonly directory: string;
  /** The patterns of the outputs that hold the command's files, by output name. */
  readonly outputs: Readonly<Record<string, string>>;
  /** The directories below which results may be placed. */
  readonly allowed: readonly string[];
  /** The files of `--in`. */
  readonly shared: readonly SentFile[];
  /** The symlinks to directories among them. */
  readonly links: readonly { readonly path: string; readonly link: string }[];
  /** The versions of the paths of `--in` that are on a share. */
  readonly stamps?: readonly (readonly [path: string, stamp: string])[];
  /** The permission bits that a file does not gain by being rewritten. See `withheldBits`. */
  readonly withheldBits?: number;
  /** The tasks in the order of the items. */
  readonly tasks: readonly RunTask[];
}

export function layoutOfPlan(
  cwd: string,
  runId: string,
  { directory }: Invocation,
  { local, outputs, tasks }: Plan,
  sent: Compiled['sent'],
): Layout {
  const sentFile = ({
    path,
    file,
    size,
    executable,
    marks,
    modifiedNs,
    link,
  }: FoundFile): SentFile => ({
    path,
    cid: sent.get(file)!.cid,
    size,
    executable,
    mode: marks.mode,
    modifiedNs: String(modifiedNs),
    ...(link !== undefined && { link }),
  });
  const { items = [] } = local;
  const files = [...local.files, ...items.flatMap(filesOfItem)];
  const beside = [
    cwd,
    ...local.directories,
    ...[...files, ...items.flatMap(({ inputs }) => inputs?.folders ?? [])].map((entry) =>
      path.dirname(entry.path),
    ),
  ];
  return {
    runId,
    directory,
    outputs: Object.fromEntries(outputs),
    allowed: local.outputs.length > 0 ? [local.root] : [...new Set(beside)],
    shared: local.files.map(sentFile),
    links: linksAmong(local.folders),
    ...(local.shareInputs && {
      stamps: local.shareInputs.map((text) => [text, sent.get(text)!.cid] as const),
    }),
    tasks: tasks.map(({ module, item }) => ({
      module,
      number: item?.number ?? 1,
      ...(item !== undefined && { argument: item.argument }),
      ...(item?.isOnShare && { stamp: sent.get(item.argument)!.cid }),
      ...(item?.file !== undefined && { file: sentFile(item.file) }),
      ...(item?.inputs && {
        inputs: item.inputs.files.map(sentFile),
        links: linksAmong(item.inputs.folders),
      }),
    })),
  };
}

export function linksAmong(folders: readonly BlobFolder[]): Layout['links'] {
  return folders.flatMap(({ path, link }) => (link === undefined ? [] : { path, link }));
}

/** Returns all files that were sent to this task alone. */
export function filesOfTask({ file, inputs = [] }: RunTask): readonly SentFile[] {
  return file === undefined ? inputs : [file, ...inputs];
}

/** Returns the local path that a path in the module's working directory mirrors. */
export function mirroredPath(home: string, directory: string, remote: string): string {
  return path.join(home, path.posix.relative(`/${directory}`, `/${remote}`));
}

export function nameOf({ argument }: { readonly argument?: string | undefined }): string {
  return argument === undefined ? 'the command' : `item ${JSON.stringify(argument)}`;
}
