/** Translates `concurrency`. GitHub's groups belong to one repository, and Skein's to the cluster. */
import { NAME_LENGTH_MAX } from '../../pipeline/limits.ts';
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { oneLine, type Notes } from '../notes.ts';
import { at, textAt, textOf, type YamlValue } from '../yaml-access.ts';
import type { Limits, Scope } from './expressions/expression-scope.ts';
import type { JobScope } from './workflow-scope.ts';
import { refuse, shown } from './typed-values.ts';

const LIMITS: Limits = { contexts: ['params', 'git', 'run'] };

function groupOf(node: InputNode, notes: Notes): InputNode | undefined {
  const group = node.kind === 'map' ? at(node, 'group') : node;
  if (/^\P{Cc}+$/u.test(textOf(group)?.trim() ?? '')) return group;
  return refuse(node, 'concurrency', 'a name on one line, or a map with `group`', notes);
}

export function readConcurrency(
  root: InputNode,
  project: string,
  scope: Scope,
): YamlValue | undefined {
  const node = at(root, 'concurrency');
  const written = node && groupOf(node, scope.notes);
  if (written === undefined) return undefined;
  const name = scope.template(written, { ...LIMITS, isGroup: true })?.trim();
  const [cancels, queue] = [at(node, 'cancel-in-progress'), at(node, 'queue')];
  const isCancelling = cancels && scope.setting(cancels, 'boolean', LIMITS);
  const settings: Record<string, YamlValue> = {};
  if (isCancelling !== undefined) settings['cancel-in-progress'] = isCancelling;
  if (textOf(queue) === 'single' || (textOf(queue) === 'max' && isCancelling !== true))
    settings['queue'] = textOf(queue)!;
  else if (queue !== undefined)
    refuse(queue, 'queue', '`single`, or `max` without `cancel-in-progress`', scope.notes);
  if (name === undefined) return undefined;
  // GitHub keeps only the newest waiting run, which `cancel-in-progress: true` implies here too.
  if (isCancelling !== true) settings['queue'] ??= 'single';
  return { group: `${project}/${name}`, ...settings };
}

/**
 * Returns the mutex for the group of a job. A mutex has a fixed name, so all values of an
 * expression share it.
 */
export function readJobConcurrency(project: string, { job, notes }: JobScope): string[] {
  const node = at(job, 'concurrency');
  const group = node && groupOf(node, notes);
  if (group === undefined) return [];
  const name = oneLine(textOf(group)!)
    .toLowerCase()
    .replaceAll(/[^\w.-]+/g, '-');
  const mutex = `${project}/${name}`.slice(0, NAME_LENGTH_MAX);
  notes.info(
    node!,
    `the job's \`concurrency\` (${shown(node!)}) became the mutex ${quote(mutex)}`,
    'a later module waits for it, and cancels neither a running nor a waiting one',
  );
  return [mutex];
}

/** Reports the group of a called workflow or of its caller, which is not a whole run. */
export function reportCallConcurrency(owner: InputNode, notes: Notes): void {
  const node = at(owner, 'concurrency');
  if (node === undefined) return;
  // A group that cancels older runs saves work, whereas one that waits protects something.
  const isProtective = /^(?:false)?$/i.test(textAt(node, 'cancel-in-progress') ?? '');
  notes[isProtective ? 'attention' : 'info'](
    node,
    `\`concurrency\` (${shown(node)}) is left out, because a reusable pipeline has no group`,
    'set `concurrency` on the calling pipeline, or `mutex` on the modules that must not overlap',
  );
}
