/**
 * Translates a GitLab job's `cache`. GitLab overwrites a cache after each job, but Skein's caches
 * are immutable, so a fixed key gets the run ID as a suffix and is restored by prefix.
 */
import type { InputNode } from '../../text/input.ts';
import { quote } from '../../text/problems.ts';
import { at, itemsOf, textAt, textOf, textsOf, type YamlValue } from '../yaml-access.ts';
import type { GitlabFile } from './file.ts';

export function cachesOf(job: InputNode, file: GitlabFile): YamlValue[] {
  const node = at(job, 'cache');
  return (node?.kind === 'map' ? [node] : itemsOf(node)).flatMap((cache): YamlValue[] => {
    const paths = textsOf(at(cache, 'paths')).flatMap((path) => placeOf(path, cache, file));
    if (paths.length === 0) return [];
    const policy = textAt(cache, 'policy') ?? 'pull-push';
    const when = textAt(cache, 'when');
    const rest = {
      paths,
      ...(/^(?:pull|push)$/.test(policy) ? { policy } : {}),
      ...(when === undefined ? {} : { when }),
    };
    const others = textsOf(at(cache, 'fallback_keys')).map((key) => textWith(key, file));
    const key = at(cache, 'key');
    const files = textsOf(at(key, 'files'));
    if (files.length > 0) {
      const prefix = textAt(key, 'prefix');
      const made = { files, ...(prefix === undefined ? {} : { prefix: textWith(prefix, file) }) };
      return [{ key: made, ...(others.length === 0 ? {} : { 'restore-keys': others }), ...rest }];
    }
    const name = textWith(textOf(key) ?? 'default', file);
    return [{ key: `${name}-\${{ run.id }}`, 'restore-keys': [`${name}-`, ...others], ...rest }];
  });
}

function textWith(text: string, file: GitlabFile): string {
  return file.env(new Map([['key', text]]))['key']!;
}

function placeOf(written: string, node: InputNode, { notes }: GitlabFile): readonly string[] {
  const path = written.replace(/^\$\{?CI_PROJECT_DIR\}?\//, '');
  if (!/^[!~/]|\$|(?:^|\/)\.\.(?:\/|$)/.test(path)) return [path];
  notes.add(
    node,
    `the cache path ${quote(written)} was dropped`,
    'under `paths`, list a directory inside the working directory, without variables',
  );
  return [];
}
