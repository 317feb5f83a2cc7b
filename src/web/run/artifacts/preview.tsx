/**
 * Previews one file. The node serves every artifact as an attachment of an opaque type, and the
 * file name only selects the element that shows it. None of these elements can run a script: HTML
 * is shown as source text, and SVG only as an image.
 */
import { useSignal } from '@preact/signals';
import { shortSize } from '../../../core/text/size.ts';
import { apiFetch, apiUrl } from '../../api/api.ts';
import { useLoaded } from '../../api/use-query.ts';
import { Icon } from '../../ui/icon.tsx';
import { Empty } from '../../ui/layout.tsx';
import { lazy } from '../../ui/lazy.tsx';
import type { ModuleJson } from '../../../http/views/runs.ts';

const MarkdownPart = lazy(() => import('./markdown.tsx'));

const TEXT_BYTES_MAX = 256_000;
const SVG_BYTES_MAX = 4_000_000;
const IMAGE_BYTES_MAX = 50_000_000;

export type ArtifactFile = Pick<ModuleJson['files'][string], 'cid' | 'name' | 'size'>;

export function contentUrl({ cid, name }: ArtifactFile): string {
  return apiUrl('blobs/{cid}/content', { cid, name: name.slice(name.lastIndexOf('/') + 1) });
}

export function isImage({ name }: ArtifactFile): boolean {
  return /\.(?:png|jpe?g|gif|webp|avif)$/i.test(name);
}

export function Preview({ file }: { file: ArtifactFile }) {
  return (
    <div class="artifact-preview">
      <div class="artifact-preview-head">
        <b class="clip">
          <bdi>{file.name}</bdi>
        </b>
        <span class="num muted small">{shortSize(file.size)}</span>
        <a class="button small push" href={contentUrl(file)} download>
          <Icon name="download" />
          Download
        </a>
      </div>
      <div
        class="artifact-content"
        role="region"
        aria-label={`Preview of ${file.name}`}
        tabIndex={0}
      >
        <Content key={`${file.cid} ${file.name}`} file={file} />
      </div>
    </div>
  );
}

function Content({ file }: { file: ArtifactFile }) {
  const isBroken = useSignal(false);
  const onError = (): void => void (isBroken.value = true);
  if (file.size === 0) return <Empty icon="file" title="This file is empty" />;
  if (isBroken.value) return <NoPreview reason="The browser could not load or decode this file." />;
  if (isImage(file))
    return file.size > IMAGE_BYTES_MAX ? (
      <NoPreview reason="This image is too large." />
    ) : (
      <img src={contentUrl(file)} alt={file.name} onError={onError} />
    );
  if (/\.(?:mp4|m4v|mov|webm|mkv|ogv)$/i.test(file.name))
    return <video src={contentUrl(file)} controls preload="metadata" onError={onError} />;
  return <Text file={file} onError={onError} />;
}

function Text({ file: { cid, name, size }, onError }: { file: ArtifactFile; onError: () => void }) {
  const isSvg = /\.svg$/i.test(name) && size <= SVG_BYTES_MAX;
  const length = isSvg ? size : Math.min(size, TEXT_BYTES_MAX);
  const load = async (signal: AbortSignal): Promise<string> => {
    const headers = { range: `bytes=0-${length - 1}` };
    return (await apiFetch(apiUrl('blobs/{cid}/content', { cid }), { headers, signal })).text();
  };
  const { value: text, error } = useLoaded(load, { key: `${cid} ${length}` });
  if (error !== '') return <NoPreview reason={error} />;
  if (text === undefined) return <p class="browser-note">Loading…</p>;
  if (text.includes('\0')) return <NoPreview reason="This is a binary file." />;
  // Unlike an object URL, a data URL does not have the UI's origin if it is opened in a tab.
  if (isSvg)
    return (
      <img src={`data:image/svg+xml,${encodeURIComponent(text)}`} alt={name} onError={onError} />
    );
  return (
    <>
      {/\.(?:md|markdown)$/i.test(name) ? (
        <MarkdownPart>{({ Markdown }) => <Markdown text={text} />}</MarkdownPart>
      ) : (
        <pre>{text}</pre>
      )}
      {length < size ? (
        <p class="browser-note">Only the first {shortSize(length)} are shown.</p>
      ) : null}
    </>
  );
}

function NoPreview({ reason }: { reason: string }) {
  return (
    <Empty icon="file" title="No preview">
      {reason}
    </Empty>
  );
}
