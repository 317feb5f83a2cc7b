/**
 * Translates Argo artifacts and parameter files. Their absolute paths are moved into the working
 * directory, because modules on the same node share directories such as /tmp.
 */
import type { InputNode } from '../../text/input.ts';
import { at, itemsOf, markRead, textAt, type YamlValue } from '../yaml-access.ts';
import type { Notes } from '../notes.ts';
import { word } from '../shell-text.ts';
import { needOf } from './conditions.ts';
import { shellWord } from './text.ts';
import type { TaskArtifact } from './template-use.ts';

export interface NamedFile {
  readonly name: string;
  /** The path as written in the Argo template, usually absolute. */
  readonly path: string;
  /** The path after import, relative to the working directory. */
  readonly relativePath: string;
  readonly node: InputNode;
}

export function filesAt(node: InputNode, side: string, kind: string): NamedFile[] {
  return itemsOf(at(node, side, kind)).map((each) => {
    const path = textAt(each, 'path') ?? textAt(each, 'valueFrom', 'path') ?? '';
    const own = path.replace(/^\/+/, '').replace(/\/+$/, '');
    return { name: textAt(each, 'name') ?? '', path, relativePath: own, node: each };
  });
}

/**
 * Rewrites the paths of `files` in a command so that they are relative to the working directory.
 */
export function withRelativePaths(command: string, files: readonly NamedFile[]): string {
  // Replace longer paths first, because a shorter path may be a prefix of a longer one.
  return files
    .filter(({ path }) => path !== '')
    .toSorted((a, b) => b.path.length - a.path.length)
    .reduce(
      (text, { path, relativePath: own }) =>
        text.replaceAll(
          new RegExp(`(?<![\\w./-])${escaped(path.replace(/\/+$/, ''))}(?![\\w-])`, 'g'),
          own,
        ),
      command,
    );
}

/** Replaces tags such as `{{inputs.artifacts.NAME.path}}` with the artifact's path. */
export function withNamedPaths(text: string, kind: string, files: readonly NamedFile[]): string {
  return files.reduce(
    (result, { name, path }) => result.replaceAll(`{{${kind}.${name}.path}}`, path),
    text,
  );
}

function escaped(text: string): string {
  return text.replaceAll(/[^\w/-]/g, String.raw`\$&`);
}

export interface PlacedInputs {
  readonly inputs: Readonly<Record<string, string>>;
  /** Shell lines that put the input artifacts at the paths that the template expects. */
  readonly lines: readonly string[];
  readonly comments: readonly string[];
}

/**
 * Translates the input artifacts of a template into module inputs and shell lines.
 * @param files The artifacts passed to the template, by name.
 * @param textOf Converts Argo tags to expressions.
 */
export function placeInputs(
  wanted: readonly NamedFile[],
  files: ReadonlyMap<string, TaskArtifact>,
  notes: Notes,
  textOf: (written: string) => string,
): PlacedInputs {
  const inputs: Record<string, string> = {};
  const lines: string[] = [];
  const comments: string[] = [];
  for (const { name, relativePath: own, node } of wanted) {
    const left = files.get(name);
    const folder = own.includes('/') ? own.replace(/\/[^/]*$/, '') : '';
    const made = folder === '' ? [] : [`mkdir -p ${word(folder)}`];
    const data = textAt(node, 'raw', 'data');
    const url = textAt(node, 'http', 'url');
    const repository = textAt(node, 'git', 'repo');
    if (left !== undefined) {
      const variable = name
        .toUpperCase()
        .replaceAll(/\W+/g, '_')
        .replace(/^(?=\d)/, '_');
      inputs[variable] = `\${{ ${needOf(left.module)}.outputs.${left.output} }}`;
      lines.push(...made, copyOf(variable, left, own));
    } else if (data !== undefined)
      lines.push(...made, `printf '%s\\n' ${shellWord(textOf(data.trimEnd()))} > ${word(own)}`);
    else if (url !== undefined)
      lines.push(...made, `curl -fsSL -o ${word(own)} ${shellWord(textOf(url))}`);
    else if (repository !== undefined) {
      const revision = textAt(node, 'git', 'revision');
      lines.push(
        ...made,
        `git clone ${shellWord(textOf(repository))} ${word(own)}`,
        ...(revision === undefined
          ? []
          : [`git -C ${word(own)} checkout ${shellWord(textOf(revision))}`]),
      );
    } else if (textAt(node, 'optional') !== 'true')
      comments.push(
        notes.add(
          markRead(node),
          `the artifact \`${name}\` comes from an unsupported source`,
          'declare a parameter of type `files` and list it under `inputs`, or download the files in the command',
        ),
      );
  }
  return { inputs, lines, comments };
}

/**
 * Returns a shell line that copies an input to `to`. The input is either a single file or a
 * directory that holds the files under their original paths.
 */
function copyOf(variable: string, { path, isMany }: TaskArtifact, to: string): string {
  const from = `"$${variable}"`;
  if (isMany) return `mkdir -p ${word(to)} && cp -r ${from}/. ${word(to)}`;
  return `if [ -d ${from} ]; then mkdir -p ${word(to)} && cp -r ${from}/${word(path)}/. ${word(to)}; else cp ${from} ${word(to)}; fi`;
}

/** Converts an Argo artifact or parameter name into a valid output name. */
export function outputName(name: string): string {
  return name.replaceAll(/[^\w-]/g, '-').replace(/^(?=[\d-])/, '_');
}

export function outputsOf(files: readonly NamedFile[]): YamlValue {
  return Object.fromEntries(
    files.map(({ name, relativePath: own, node }) => [
      outputName(name),
      textAt(node, 'optional') === 'true' ? { path: own, optional: true } : own,
    ]),
  );
}
