/** Translates GitLab `artifacts` into a module's outputs and the inputs of downstream modules. */
import type { InputMap } from '../../text/input.ts';
import { quote } from '../../text/problems.ts';
import { at, has, readEntries, textAt, textsOf, type YamlValue } from '../yaml-access.ts';
import type { Notes } from '../notes.ts';
import { word } from '../shell-text.ts';
import { downloadsArtifactsOf, type Job, type Output } from './needs.ts';

export function filesOf(node: InputMap, notes: Notes): Output[] {
  const artifacts = at(node, 'artifacts');
  const paths = textsOf(at(artifacts, 'paths')).map((path) => ({ path, name: 'files' }));
  const reports = readEntries(at(artifacts, 'reports')).flatMap(({ key, value }) => {
    const all = value.kind === 'map' ? [textAt(value, 'path') ?? ''] : textsOf(value);
    return all.map((path) => ({ path, name: key }));
  });
  const counts = new Map<string, number>();
  return [...paths, ...reports].flatMap(({ path, name }) => {
    const plain = path.replace(/^(?:\$\{?CI_PROJECT_DIR\}?|\.)\//, '').replace(/(?<=.)\/$/, '');
    if (plain === '') return [];
    if (/[$]|^[/~]|^\.\./.test(plain)) {
      notes.add(
        at(artifacts, name === 'files' ? 'paths' : 'reports')!,
        `the artifact path ${quote(plain)} was dropped`,
        'under `outputs`, list a path inside the working directory, without variables',
      );
      return [];
    }
    const count = (counts.get(name) ?? 0) + 1;
    counts.set(name, count);
    const isEnv = name === 'dotenv';
    return [{ name: count === 1 ? name : `${name}-${count}`, path: plain, isEnv }];
  });
}

export interface ReceivedArtifacts {
  readonly inputs: Readonly<Record<string, string>>;
  /** Shell lines that copy each artifact to the path that it had in the job that produced it. */
  readonly copies: readonly string[];
}

/**
 * Returns the artifacts that a job receives from its dependencies. Reports are not passed on,
 * except for `dotenv` reports.
 */
export function receivedArtifacts(
  node: InputMap,
  before: readonly Job[],
  nameOf: (job: string) => string,
): ReceivedArtifacts {
  const files = before
    .filter((job) => downloadsArtifactsOf(node, job.name))
    .flatMap((job) =>
      job.outputs
        .filter(({ name, isEnv }) => isEnv || /^files(?:-\d+)?$/.test(name))
        .map((output) => ({
          ...output,
          variable: `${job.name}_${output.name}`
            .toUpperCase()
            .replaceAll(/\W+/g, '_')
            .replace(/^(?=\d)/, '_'),
          from: `\${{ needs['${nameOf(job.name)}'].outputs.${output.name} }}`,
          isMany: has(job.node, 'parallel'),
        })),
    );
  return {
    inputs: Object.fromEntries(files.map(({ variable, from }) => [variable, from])),
    copies: files.map(copyOf),
  };
}

interface Copied extends Output {
  readonly variable: string;
  readonly isMany: boolean;
}

function copyOf({ variable, path, isMany, isEnv }: Copied): string {
  if (isEnv) {
    const files = isMany ? `"$${variable}"/*/*` : `"$${variable}"`;
    return `for file in ${files}; do if [ -f "$file" ]; then while IFS= read -r line; do case $line in *=*) export "$line" ;; esac; done < "$file"; fi; done`;
  }
  if (isMany) return `cp -r "$${variable}"/*/. .`;
  const folder = path.includes('/') ? path.replace(/\/[^/]*$/, '') : '.';
  const file = /[*?[]/.test(path)
    ? ''
    : `; elif [ -f "$${variable}" ]; then ${folder === '.' ? '' : `mkdir -p ${word(folder)} && `}cp "$${variable}" ${word(path)}`;
  return `if [ -d "$${variable}" ]; then cp -r "$${variable}"/. .${file}; fi`;
}

export function outputsOf(outputs: readonly Output[]): YamlValue {
  return Object.fromEntries(
    // Every output is optional, because a missing artifact is only a warning in GitLab.
    outputs.map(({ name, path }) => [name, { path, optional: true }]),
  );
}
