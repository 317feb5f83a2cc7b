/** Lists a module's artifacts as download links, with thumbnails for images. */
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { ModuleJson } from '../../io/http/views/runs.ts';
import { apiFetch, get } from '../api/api.ts';
import { amount, bytes } from '../ui/format.ts';

type FilesJson = ModuleJson['files'][string];

/** Larger images get no thumbnail, so they are downloaded only on request. */
const PICTURE_BYTES_MAX = 4_000_000;
const PICTURES_SHOWN = 12;
/** The files of a directory are listed individually only if there are at most this many. */
const LISTED_MAX = 500;

/**
 * Image types, detected by their magic bytes because file names cannot be trusted. None of these
 * formats can contain scripts, and the browser is given the detected type. Artifacts are never
 * displayed in any other way.
 */
const signatures: readonly (readonly [type: string, pattern: RegExp])[] = [
  ['image/png', /^\u0089PNG\r\n/],
  ['image/jpeg', /^\u00ff\u00d8\u00ff/],
  ['image/gif', /^GIF8[79]a/],
  ['image/webp', /^RIFF[^]{4}WEBP/],
  ['image/avif', /^[^]{4}ftypavi[fs]/],
];

interface OneFile {
  readonly cid: string;
  readonly name: string;
  readonly size: number;
}

export function FileList({ files }: { files: Readonly<Record<string, FilesJson>> }) {
  return (
    <ul class="files">
      {Object.entries(files).map(([output, file]) => (
        <li key={output}>
          {file.kind === 'tree' ? <Folder output={output} file={file} /> : <File file={file} />}
        </li>
      ))}
    </ul>
  );
}

function File({ file: { cid, name, size } }: { file: OneFile }) {
  return (
    <>
      <Saved cid={cid} name={name} />
      <span class="soft"> {bytes(size)}</span>
      <Pictures files={[{ cid, name, size }]} />
    </>
  );
}

function Saved({ cid, name }: { cid: string; name: string }) {
  const query = new URLSearchParams({ name: name.slice(name.lastIndexOf('/') + 1) });
  return (
    <a href={`/api/v1/blobs/${cid}/content?${query.toString()}`} download>
      {name}
    </a>
  );
}

/** Shows a directory as a zip download, plus a link to each file if there are not too many. */
function Folder({
  output,
  file: { cid, size, count, details },
}: {
  output: string;
  file: FilesJson;
}) {
  const inside = useSignal<readonly OneFile[]>([]);
  useEffect(() => {
    if (count > LISTED_MAX) return;
    void get('files', cid).then(
      ({ files }) =>
        (inside.value = files.map((file) => ({
          cid: file.cid,
          name: file.path,
          size: file.size,
        }))),
      // If the listing fails, the zip download still works.
      () => undefined,
    );
  }, [cid, count]);
  const query = new URLSearchParams({ name: output, as: 'zip' });
  if (details !== undefined) query.set('details', details.cid);
  return (
    <>
      <a href={`/api/v1/blobs/${cid}/content?${query.toString()}`} download>
        {output}.zip
      </a>
      <span class="soft">
        {' '}
        {amount(count, 'file')}, {bytes(size)}
      </span>
      <Pictures files={inside.value} />
      {inside.value.length === 0 ? null : (
        <details>
          <summary>Individual files</summary>
          <ul>
            {inside.value.map(({ cid: own, name, size: length }) => (
              <li key={name}>
                <Saved cid={own} name={name} />
                <span class="soft"> {bytes(length)}</span>
              </li>
            ))}
          </ul>
        </details>
      )}
    </>
  );
}

function Pictures({ files }: { files: readonly OneFile[] }) {
  const pictures = files.filter(mayBePicture).slice(0, PICTURES_SHOWN);
  return pictures.length === 0 ? null : (
    <div class="thumbnails">
      {pictures.map(({ cid, name }) => (
        <Picture key={`${name} ${cid}`} cid={cid} name={name} />
      ))}
    </div>
  );
}

function mayBePicture({ name, size }: OneFile): boolean {
  return size <= PICTURE_BYTES_MAX && /\.(?:png|jpe?g|gif|webp|avif)$/i.test(name);
}

function Picture({ cid, name }: { cid: string; name: string }) {
  const address = useSignal('');
  useEffect(() => {
    let isWanted = true;
    void pictureOf(cid).then(
      (found) => {
        if (!isWanted) URL.revokeObjectURL(found);
        else address.value = found;
      },
      // If the thumbnail fails to load, the download link still works.
      () => undefined,
    );
    return () => {
      isWanted = false;
      if (address.peek() !== '') URL.revokeObjectURL(address.peek());
    };
  }, [cid]);
  return address.value === '' ? null : (
    <figure>
      <img src={address.value} alt={name} />
      <figcaption class="soft">{name}</figcaption>
    </figure>
  );
}

/** Downloads a file and returns an object URL for it, or '' if it is not a supported image. */
async function pictureOf(cid: string): Promise<string> {
  const response = await apiFetch(`blobs/${cid}/content`);
  const content = await response.arrayBuffer();
  const start = String.fromCodePoint(
    ...new Uint8Array(content, 0, Math.min(16, content.byteLength)),
  );
  const [type] = signatures.find(([, pattern]) => pattern.test(start)) ?? [];
  return type === undefined ? '' : URL.createObjectURL(new Blob([content], { type }));
}
