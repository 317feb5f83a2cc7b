/**
 * Translates `actions/download-artifact`. The module takes the artifacts of every earlier job that
 * may upload a matching name, and a step copies those that do match.
 */
import { literal } from '../../../pipeline/expressions/renaming.ts';
import { hasExpression } from '../../../pipeline/expressions/syntax.ts';
import type { InputNode } from '../../../pipeline/text/input.ts';
import { chargePipeline } from '../../../pipeline/work-limit.ts';
import { needOf } from '../../expression-text.ts';
import { STEPS_PER_EXPANSION } from '../../limits.ts';
import { at, entriesOf, has, subtreeText, textAt, textsOf } from '../../yaml-access.ts';
import type { ActionTranslation } from '../action-use.ts';
import { declaredEvents } from '../expressions/events.ts';
import { actionNameOf, ALL_NEEDS, STATUS, stepsOf, type ActionCall } from './action-call.ts';
import { masked, pathOf, segmentsOf, shellWord } from './paths.ts';
import { ARTIFACTS_DIRECTORY, ARTIFACTS_OUTPUT, UPLOAD } from './upload.ts';

const BY_HAND = 'take the files with `inputs`, and copy them in a step';

/** The wildcards of `pattern`, for `shellWord`. */
const NAME_GLOB = /([*?]+|\[[\w.-]+\]|\{[\w.*-]*(?:,[\w.*-]*)+\})/;

/** Matches a condition that is false unless all dependencies have succeeded. */
const NEEDS_SUCCESS = /^(?:\$\{\{)?\s*success\(\)\s*(?:&&[^|]*|\}\}\s*)?$/i;

/** A job that may upload a wanted artifact. */
interface Producer {
  readonly id: string;
  readonly job: InputNode;
  readonly uploads: readonly InputNode[];
}

export function translateDownload(call: ActionCall): ActionTranslation {
  const name = call.resolved('name');
  const pattern = call.resolved('pattern') ?? '*';
  const key = name === undefined ? 'pattern' : 'name';
  const isMerged = call.flag('merge-multiple') || name !== undefined;
  const path = call.template('path', pathOf(segmentsOf(call.resolved('path') ?? '.')));
  const wanted = call.template(key, name ?? pattern);
  if (name === undefined) checkPattern(call, pattern);
  const producers = findProducers(call, key, name ?? pattern);
  const glob = shellWord(wanted, name === undefined ? NAME_GLOB : undefined);
  const sources = producers.map((producer) => `${directoryOf(call, producer)}/${glob}`);
  const to = shellWord(path);
  const copy =
    name !== undefined && sources.length === 1
      ? [`cp -Rf ${sources[0]!}/. ${to}`]
      : [
          `for artifact in ${sources.join(' ')}; do`,
          '  [ ! -d "$artifact" ] || set -- "$@" "$artifact"',
          'done',
          ...(name === undefined
            ? []
            : [`[ $# != 0 ] || { echo 'There is no artifact' ${glob} >&2; exit 1; }`]),
          ...(isMerged || !unwrapsOnlyMatch(call) ? [] : ['[ $# != 1 ] || set -- "$1"/.']),
          `for artifact; do cp -Rf "$artifact"${isMerged ? '/.' : ''} ${to}; done`,
        ];
  call.finish('github-token', {
    'run-id': 'artifacts of other runs are not available; pass the files as a parameter',
  });
  const run = [...(path === '.' ? [] : [`mkdir -p ${to}`]), ...copy];
  const isPlain = /^\w[\w./-]*$/.test(path);
  return {
    commands: [{ name: `Download ${wanted === '*' ? 'artifacts' : wanted}`, run: run.join('\n') }],
    outputs: {
      ...(path === '.' && { 'download-path': 'paths.work' }),
      ...(isPlain && { 'download-path': `format(${literal(`{0}/${path}`)}, paths.work)` }),
    },
  };
}

function checkPattern(call: ActionCall, pattern: string): void {
  const rest = masked(pattern, 'x').replaceAll(new RegExp(NAME_GLOB, 'g'), '');
  const count = (text: string): number => text.split(/[*?[{]/).length;
  const isComputed =
    call.values('pattern', pattern)?.some((value) => count(value) > count(masked(pattern, ''))) ??
    masked(pattern, '') === '';
  if (isComputed || /[[\]{}()\\/]|^[!#]/.test(rest))
    call.refuse('pattern', 'is not a simple pattern', 'correct the pattern in the step');
}

/** Since version 5, the only artifact that matches gets no directory of its own. */
function unwrapsOnlyMatch(call: ActionCall): boolean {
  if (call.major === undefined)
    call.mention(
      'uses',
      'has no version number',
      'as in version 5, a single matching artifact gets no directory of its own',
    );
  return (call.major ?? 5) >= 5;
}

function findProducers(call: ActionCall, key: string, wanted: string): Producer[] {
  const { jobs, root } = call.workflow;
  const { job: own, index } = call.use;
  const upstream = upstreamOf(own.id, jobs);
  const all = [...jobs].flatMap(([id, job]): Producer[] => {
    const steps = id === own.id ? call.steps.slice(0, index) : stepsOf(job);
    chargePipeline(STEPS_PER_EXPANSION * (1 + steps.length), 'matching its artifacts');
    const uploads = steps.filter(
      (step) =>
        actionNameOf(step) === UPLOAD &&
        mayMatch(textAt(step, 'with', 'name') ?? 'artifact', wanted),
    );
    return uploads.length === 0 ? [] : [{ id, job, uploads }];
  });
  const producers = all.filter(({ id }) => id === own.id || upstream.has(id));
  const crossesWorkflows =
    [...upstream].some((id) => has(jobs.get(id), 'uses')) ||
    declaredEvents(root).includes('workflow_call');
  if (producers.length === 0) call.refuse(key, 'matches no upload of an earlier job', BY_HAND);
  else if (key === 'pattern' && crossesWorkflows)
    call.refuse(key, 'may match artifacts of a called or calling workflow', BY_HAND);
  else if (all.length > producers.length)
    call.mention(
      key,
      'may match uploads of jobs that this one does not wait for',
      'they are left out',
    );
  const isReplaced = producers.some(({ uploads }) =>
    uploads.some((step) => /^true$/i.test(textAt(step, 'with', 'overwrite') ?? '')),
  );
  const names = producers.flatMap(({ uploads }) => [
    ...new Set(uploads.map((step) => textAt(step, 'with', 'name'))),
  ]);
  if (isReplaced && new Set(names).size < names.length)
    call.refuse(key, 'matches an artifact that one job overwrites for another', BY_HAND);
  if (producers.some(sharesName))
    call.refuse(key, 'matches a name that several combinations upload', 'give each its own name');
  return producers;
}

/** Since version 4, uploads under one name are not merged: the second one fails or replaces. */
function sharesName({ job, uploads }: Producer): boolean {
  const matrix = at(job, 'strategy', 'matrix');
  const isMany =
    matrix?.kind === 'scalar' ||
    entriesOf(matrix).some(({ value }) => value.kind !== 'list' || value.items.length > 1);
  const isFixed = (step: InputNode): boolean =>
    !has(step, 'if') &&
    !/@v[1-3](?:\.|$)/.test(textAt(step, 'uses')!) &&
    !hasExpression(textAt(step, 'with', 'name') ?? '');
  return isMany && uploads.some(isFixed);
}

/** Returns the direct and indirect dependencies of a job. */
function upstreamOf(id: string, jobs: ReadonlyMap<string, InputNode>): ReadonlySet<string> {
  const found = new Set([id]);
  for (const each of found)
    for (const need of textsOf(at(jobs.get(each), 'needs'))) found.add(need);
  found.delete(id);
  return found;
}

/** Whether two names with expressions or wildcards could be the same, judging by their ends. */
function mayMatch(a: string, b: string): boolean {
  const [left, right] = [a, b].map((text) => masked(text.trim(), '*').split(/[*?[\]{}]/));
  const fits = (own: string[], other: string[]): boolean =>
    other.length > 1 && own[0]!.startsWith(other[0]!) && own.at(-1)!.endsWith(other.at(-1)!);
  if (left!.length === 1) return a.trim() === b || fits(left!, right!);
  if (right!.length === 1) return fits(right!, left!);
  // A name that matches both has the longer start and the longer end.
  const names = [left!, right!].flatMap(([start]) =>
    [left!, right!].map((each) => [start!, each.at(-1)!]),
  );
  return names.some((name) => fits(name, left!) && fits(name, right!));
}

/** Whether the job can run although a producer failed or was skipped. */
function mayFollowFailure({ use }: ActionCall, producer: InputNode): boolean {
  const isExcused = !/^false$/i.test(textAt(producer, 'continue-on-error') ?? 'false');
  const condition = textAt(use.job.job, 'if') ?? '';
  return isExcused || (STATUS.test(condition) && !NEEDS_SUCCESS.test(condition));
}

/** Adds the producer's artifacts to the module's inputs, and returns where the step finds them. */
function directoryOf(call: ActionCall, { id, job }: Producer): string {
  const { module, job: own } = call.use;
  if (id === own.id) return `"$RUNNER_TEMP"/${ARTIFACTS_DIRECTORY}`;
  const isDirect = textsOf(at(own.job, 'needs')).includes(id);
  if (!isDirect && ALL_NEEDS.test(subtreeText(own.job)))
    call.refuse('uses', `adds ${id} to \`needs\`, which the job reads as a whole`, 'name the jobs');
  const input = `\${{ ${needOf(id)}.outputs.${ARTIFACTS_OUTPUT} }}`;
  let variable = `ARTIFACTS_${id.toUpperCase().replaceAll(/\W/g, '_')}`;
  while ((module.inputs.get(variable) ?? input) !== input) variable += '_';
  module.needs.add(id);
  const isMatrix = has(at(job, 'strategy'), 'matrix');
  if (isMatrix) module.shards.add(id);
  module.inputs.set(variable, input);
  const mayFail = mayFollowFailure(call, job);
  module.takesFailedFiles ||= mayFail;
  // The variable is empty if the producer was skipped, or has failed without an artifact.
  const directory = mayFail ? `"\${${variable}:-/dev/null}"` : `"$${variable}"`;
  return `${directory}${isMatrix ? '/*' : ''}/${ARTIFACTS_DIRECTORY}`;
}
