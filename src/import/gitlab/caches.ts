/**
 * Translates a GitLab job's `cache`. GitLab overwrites a cache after each job, but Skein's caches
 * are immutable. So each job saves under a key of its own, and restores the newest by prefix.
 */
import { literal } from '../../pipeline/expressions/renaming.ts';
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { Draft } from '../draft.ts';
import { at, entriesOf, peek, subtreeText } from '../yaml-access.ts';
import { relativePath } from './artifacts.ts';
import type { Job } from './jobs.ts';
import { flattened } from './reader.ts';
import { discardStep } from './removals.ts';
import type { Variables } from './variables.ts';

interface Cache {
  readonly draft: Draft;
  /** The step that applies `when`, by leaving nothing to save. */
  readonly discard?: Draft | undefined;
}

/** @param failed When the script has failed although the module succeeds, or ''. */
export function cachesOf(
  { node, module, matrix, variables }: Job,
  project: string,
  failed: string,
): Cache[] {
  const { read } = variables;
  const saver = matrix === undefined ? '${{ module.name }}' : module;
  return flattened(at(node, 'cache')).flatMap((cache, index, all) => {
    if (read.map(cache) === undefined) return [];
    const paths = (read.flatList(at(cache, 'paths')) ?? []).flatMap((item) => {
      const written = read.text(item) ?? '';
      const path = relativePath(written, item, variables);
      if (path !== undefined && !path.includes('${{')) return [path];
      const what = `${quote(written)} is not cached, because it is not a fixed path in the project`;
      read.notes.info(item, what, 'add a path to `cache`');
      return [];
    });
    const prefix = (key: string): string => `${project}:${key}:`;
    const key = prefix(keyOf(at(cache, 'key'), variables));
    const others = read.texts(at(cache, 'fallback_keys'));
    const draft = new Draft()
      .set('key', `${key}\${{ run.id }}-${saver}${index === 0 ? '' : `-${index + 1}`}`)
      .set('restore-keys', [key, ...others.map((each) => prefix(variables.expand(each, cache)))])
      .set('paths', paths)
      .set('policy', policyOf(at(cache, 'policy'), variables));
    const when = read.oneOf(at(cache, 'when'), ['on_success', 'on_failure', 'always']);
    if (paths.length === 0) {
      if (entriesOf(cache).length > 0)
        read.notes.info(cache, `the cache ${quote(key)} is left out`, 'it has no paths to keep');
      return [];
    }
    draft.set('when', when);
    if (failed === '' || when === 'always' || draft.get('policy') === 'pull') return { draft };
    const rest = all.filter((other) => other !== cache).map((other) => peek(other, 'paths'));
    const kept = [at(node, 'artifacts'), ...rest].map(subtreeText).join('\n');
    const discard = when === 'on_failure' ? undefined : discardStep(paths, kept, failed);
    if (discard === undefined)
      read.notes.check(
        cache,
        `the cache ${quote(key)} may be ${when === 'on_failure' ? 'left unsaved' : 'saved'} after the script has failed`,
        'set `when: always` or `policy: pull` on it, and import again',
      );
    return { draft, discard };
  });
}

function keyOf(node: InputNode | undefined, variables: Variables): string {
  const { read } = variables;
  if (node === undefined) return 'default';
  if (node.kind !== 'map') return variables.expand(read.text(node) ?? '', node);
  const files = [...read.texts(at(node, 'files')), ...read.texts(at(node, 'files_commits'))];
  const prefix = read.text(at(node, 'prefix'));
  const digest =
    files.length === 0 ? 'default' : `\${{ hashFiles(${files.map(literal).join(', ')}) }}`;
  return prefix === undefined ? digest : `${variables.expand(prefix, node)}-${digest}`;
}

function policyOf(node: InputNode | undefined, variables: Variables): string | undefined {
  const { read } = variables;
  const policies = ['pull', 'push', 'pull-push'];
  if (node?.kind !== 'scalar' || !node.source.includes('$')) return read.oneOf(node, policies);
  const policy = variables.expand(node.source, node);
  if (policies.includes(policy)) return policy;
  read.notes.info(
    node,
    `the policy ${quote(node.source)} varies`,
    'the cache is restored and saved',
  );
  return undefined;
}
