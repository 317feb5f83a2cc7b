/**
 * Translates a job's deployment `environment`. Its protection rules are settings of the repository,
 * so the importer assumes that it requires an approval.
 */
import { hasExpression } from '../../../pipeline/expressions/syntax.ts';
import { entryOf, type InputNode } from '../../../pipeline/text/input.ts';
import { quote } from '../../../pipeline/text/problems.ts';
import { oneLine } from '../../notes.ts';
import { at, subtreeText, textOf } from '../../yaml-access.ts';
import type { JobScope } from '../workflow-scope.ts';
import { leaveOut, refuse } from '../typed-values.ts';

function nameOf(job: InputNode): string | undefined {
  const node = job.kind === 'map' ? entryOf(job, 'environment') : undefined;
  return textOf(node?.kind === 'map' ? at(node, 'name') : node);
}

function settingsReadBy(job: InputNode): Set<string> {
  const found = subtreeText(job).matchAll(/(?<![\w.])(?:secrets|vars)\.(?!GITHUB_TOKEN\b)\w+/gi);
  return new Set(Array.from(found, ([name]) => name.toLowerCase()));
}

/** Returns the secrets and variables that are read in several environments, in lower case. */
export function ambiguousSettings(jobs: Iterable<InputNode>): ReadonlySet<string> {
  const environments = new Map<string, string>();
  const ambiguous = new Set<string>();
  for (const job of jobs) {
    const name = nameOf(job)?.toLowerCase();
    if (name === undefined) continue;
    for (const setting of settingsReadBy(job)) {
      if (hasExpression(name) || (environments.get(setting) ?? name) !== name)
        ambiguous.add(setting);
      environments.set(setting, name);
    }
  }
  return ambiguous;
}

/** Returns the message of the job's approval, or undefined if it has no environment. */
export function readEnvironment(
  approval: string,
  ambiguous: ReadonlySet<string>,
  { id, job, notes }: JobScope,
): string | undefined {
  const node = at(job, 'environment');
  if (node === undefined) return undefined;
  const name = nameOf(job);
  if (name === undefined) return refuse(node, 'environment', 'a name, or a map with `name`', notes);
  for (const key of ['url', 'deployment'])
    leaveOut(node, key, 'Skein records no deployments', notes);
  notes.info(
    node,
    `the environment ${quote(name)} became the approval ${quote(approval)}, because its protection rules are not in the file`,
    'if it has none, delete that module and its mentions; if it limits branches, add an `if`',
  );
  const shared = [...settingsReadBy(job)].filter((setting) => ambiguous.has(setting));
  if (shared.length > 0)
    notes.attention(
      node,
      `${shared.join(', ')} can differ between environments, but Skein has one value for each name`,
      'give each environment its own names, unless the values are the same',
    );
  return `Run ${id} in the environment ${oneLine(name).slice(0, 100)}?`;
}
