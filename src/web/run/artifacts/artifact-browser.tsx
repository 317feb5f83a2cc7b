/** Lists the artifacts of some modules, and previews the selected file. */
import { useSignal } from '@preact/signals';
import { useLayoutEffect } from 'preact/hooks';
import { grouped, groupedCount } from '../../../core/text/count.ts';
import { shortSize } from '../../../core/text/size.ts';
import type { ModuleJson } from '../../../http/views/runs.ts';
import { apiUrl } from '../../api/api.ts';
import { useQuery } from '../../api/use-query.ts';
import { query, setQuery } from '../../route.ts';
import { Icon } from '../../ui/icon.tsx';
import { Empty } from '../../ui/layout.tsx';
import { contentUrl, isImage, Preview, type ArtifactFile } from './preview.tsx';
import { execOutputLabel, execResultPath } from '../../../core/text/generated-runs.ts';
import { isExecRun } from '../run-store.ts';

const THUMBNAIL_BYTES_MAX = 4_000_000;
/** The number of files in a directory that is added to the list at a time. */
const PAGE = 100;
/** A directory with more files can only be downloaded as a whole. */
const LISTED_MAX = 20_000;
/** The directories of this many modules are open at first. */
const OPEN_MODULES = 6;

export interface ArtifactGroup extends Pick<ModuleJson, 'name' | 'files'> {
  /** The heading above the module's artifacts, or '' for none. */
  readonly title: string;
}

/** A file's ID is `MODULE/OUTPUT`, followed by its path if it is in a directory. */
interface Selection {
  readonly id: string;
  readonly show: (file: ArtifactFile) => void;
}

export function ArtifactBrowser({ groups }: { groups: readonly ArtifactGroup[] }) {
  const wanted = query('file');
  const wantedAt = groups.findLastIndex(({ name }) => wanted.startsWith(`${name}/`));
  const last = useSignal<{ readonly id: string; readonly file: ArtifactFile } | undefined>(
    undefined,
  );
  const group = groups[Math.max(0, wantedAt)]!;
  const outputs = Object.keys(group.files).map((output) => `${group.name}/${output}`);
  const selectedId = outputs.some((id) => `${wanted}/`.startsWith(`${id}/`)) ? wanted : outputs[0]!;
  const selection = {
    id: selectedId,
    show: (file: ArtifactFile) => void (last.value = { id: selectedId, file }),
  };
  // The selected file may not be listed, and the previous one must not stand in for it.
  const file = last.value?.id === selectedId ? last.value.file : undefined;
  return (
    <>
      <div class="browser-list">
        {groups.map(({ name, title, files }, at) => (
          <div key={name}>
            {title === '' ? null : (
              <p class="browser-heading clip">
                <bdi>{title}</bdi>
              </p>
            )}
            {Object.entries(files).map(([output, artifact]) => {
              const id = `${name}/${output}`;
              return artifact.kind === 'tree' ? (
                <Directory
                  key={output}
                  {...{ id, artifact, selection }}
                  output={isExecRun() ? execOutputLabel(output) : output}
                  startsOpen={at < OPEN_MODULES || at === wantedAt}
                />
              ) : (
                <FileRow key={output} id={id} file={artifact} selection={selection} />
              );
            })}
          </div>
        ))}
      </div>
      {file === undefined ? (
        <Empty icon="file" title="Select a file to preview it" />
      ) : (
        <Preview file={file} />
      )}
    </>
  );
}

function More({ left, onClick }: { left: number; onClick: () => void }) {
  return left <= 0 ? null : (
    <button type="button" class="browser-row link" onClick={onClick}>
      Show more ({grouped(left)} left)
    </button>
  );
}

function FileRow({
  id,
  file,
  label = file.name,
  selection,
}: {
  id: string;
  file: ArtifactFile;
  label?: string;
  selection: Selection;
}) {
  const isSelected = id === selection.id;
  const isBroken = useSignal(false);
  useLayoutEffect(() => {
    if (isSelected) selection.show(file);
  }, [isSelected && query('file'), file.cid]);
  return (
    <button
      type="button"
      class="browser-row"
      aria-current={isSelected}
      title={file.name}
      onClick={() => setQuery({ file: id })}
    >
      {isImage(file) && file.size <= THUMBNAIL_BYTES_MAX && !isBroken.value ? (
        <img loading="lazy" src={contentUrl(file)} alt="" onError={() => (isBroken.value = true)} />
      ) : (
        <Icon name="file" class="muted" />
      )}
      <bdi class="grow clip">{label}</bdi>
      <span class="num muted small">{shortSize(file.size)}</span>
    </button>
  );
}

function Directory({
  id,
  output,
  artifact: { cid, size, count, details },
  selection,
  startsOpen,
}: {
  id: string;
  output: string;
  artifact: ModuleJson['files'][string];
  selection: Selection;
  startsOpen: boolean;
}) {
  const isOpen = useSignal(startsOpen);
  const zip = { cid, name: output, as: 'zip', details: details?.cid } as const;
  return (
    <>
      <div class="browser-directory">
        <button
          type="button"
          class="browser-row"
          aria-expanded={isOpen.value}
          onClick={() => (isOpen.value = !isOpen.value)}
        >
          <Icon name="folder" class="muted" />
          <bdi class="grow clip">{output}</bdi>
          <span class="num muted small">
            {groupedCount(count, 'file')}, {shortSize(size)}
          </span>
        </button>
        <a
          class="button square quiet small"
          href={apiUrl('blobs/{cid}/content', zip)}
          download
          aria-label={`Download ${output}.zip`}
          title={`Download ${output}.zip`}
        >
          <Icon name="download" />
        </a>
      </div>
      {!isOpen.value ? null : count > LISTED_MAX ? (
        <p class="browser-note">This directory has too many files to list.</p>
      ) : (
        <DirectoryFiles output={output} id={id} cid={cid} selection={selection} />
      )}
    </>
  );
}

function pathInOutput(output: string, path: string): string {
  if (isExecRun()) return execResultPath(path);
  return path.startsWith(`${output}/`) ? path.slice(output.length + 1) : path;
}

function DirectoryFiles({
  id,
  output,
  cid,
  selection,
}: {
  id: string;
  output: string;
  cid: string;
  selection: Selection;
}) {
  const { value, error } = useQuery('blobs/{cid}/files', { cid });
  const shown = useSignal(PAGE);
  if (value === undefined) return <p class="browser-note">{error || 'Loading…'}</p>;
  const { files } = value;
  // Selecting a directory selects its first file.
  const selected = selection.id === id ? `${id}/${files[0]?.path}` : selection.id;
  const count = Math.max(
    shown.value,
    files.findIndex(({ path }) => `${id}/${path}` === selected) + 1,
  );
  return (
    <div class="browser-files">
      {files.slice(0, count).map((file) => (
        <FileRow
          key={file.path}
          id={`${id}/${file.path}`}
          file={{ ...file, name: isExecRun() ? execResultPath(file.path) : file.path }}
          label={pathInOutput(output, file.path)}
          selection={{ ...selection, id: selected }}
        />
      ))}
      <More left={files.length - count} onClick={() => (shown.value = count + PAGE)} />
    </div>
  );
}
