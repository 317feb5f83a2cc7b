/** Translates a job's `container`, and the keys that it shares with a service. */
import {
  imageFault,
  optionsFault,
  parseOptions,
  volumeFault,
} from '../../../core/lib/container-arguments.ts';
import { hasExpression, onlyExpression } from '../../../pipeline/expressions/syntax.ts';
import { splitWords } from '../../../pipeline/shell/words.ts';
import type { InputNode } from '../../../pipeline/text/input.ts';
import { quote } from '../../../pipeline/text/problems.ts';
import { containerOf, needsImage, unneededImageNote } from '../../containers.ts';
import { at, has, itemsOf, subtreeText, textOf, type YamlValue } from '../../yaml-access.ts';
import type { Limits } from '../expressions/expression-scope.ts';
import type { JobScope } from '../workflow-scope.ts';
import { leaveOut, refuse, scalarAt, scalarsAt } from '../typed-values.ts';

/** The arguments of the engine are shown in process lists, so they cannot read secrets. */
const WITHOUT_SECRETS: Limits = {
  contexts: ['params', 'git', 'needs', 'matrix', 'item', 'run', 'paths'],
};

export interface Image {
  readonly image: string;
  readonly options: readonly string[];
  readonly volumes: readonly string[];
}

/** Reads `IMAGE` or `{ image, options, volumes }`. Returns undefined if it names no usable image. */
export function readImage(node: InputNode, isService: boolean, scope: JobScope): Image | undefined {
  const { notes } = scope;
  const name = node.kind === 'map' ? scalarAt(node, 'image', notes) : node;
  const options = readOptions(node, isService, scope);
  const volumes = scalarsAt(node, 'volumes', notes).flatMap((item) => {
    const volume = scope.template(item, WITHOUT_SECRETS);
    if (volume === undefined || volumeFault(volume) === '') return volume ?? [];
    return refuse(item, 'volumes', 'SOURCE:/TARGET or SOURCE:/TARGET:ro', notes) ?? [];
  });
  leaveOut(node, 'credentials', 'log in on the nodes with `docker login` or `podman login`', notes);
  if (name === undefined || textOf(name) === undefined)
    return refuse(node, 'container', 'an image, or a map with `image`', notes);
  const image = scope.template(name, WITHOUT_SECRETS)?.replace(/^docker:\/\//, '');
  if (image === undefined) return undefined;
  if (image === '' || scope.possibleTexts(name)?.includes('') === true)
    notes.attention(
      name,
      'the image can be empty, and then GitHub starts no container',
      'give the case without a container a module of its own',
    );
  else if (imageFault(image) !== '') return refuse(name, 'image', 'the name of an image', notes);
  return image === '' ? undefined : { image, options, volumes };
}

function readOptions(owner: InputNode, isService: boolean, scope: JobScope): string[] {
  const node = scalarAt(owner, 'options', scope.notes);
  const text = node === undefined ? undefined : scope.template(node, WITHOUT_SECRETS);
  if (node === undefined || text === undefined) return [];
  const words = splitWords(text);
  // GitHub splits the value of an expression into words, whereas Skein keeps it as one.
  const isOpen = parseOptions(words ?? []).some(
    ({ name, value }) => name === '' && onlyExpression(value) !== undefined,
  );
  const fault =
    words === undefined
      ? 'has a quote that is not closed'
      : isOpen
        ? 'takes whole options from an expression'
        : optionsFault(words, !isService);
  if (fault === '') return words!;
  scope.notes.attention(
    node,
    `\`options\` (${text}) ${fault}`,
    'add the options that are needed to its `container`',
  );
  return [];
}

/** Joins options into the text that `splitWords` splits. */
export function optionsText(words: readonly string[]): string {
  const quoted = (word: string): string =>
    word.replaceAll(/\$\{\{.*?\}\}|[\\"]/gs, (part) => (part.length === 1 ? `\\${part}` : part));
  return words.map((word) => (/^[^\s"'\\]+$/.test(word) ? word : `"${quoted(word)}"`)).join(' ');
}

/** @param values The environment variables that the job's scripts get from the workflow. */
export function readContainer(scope: JobScope, values: readonly string[]): YamlValue | undefined {
  const { job, notes } = scope;
  const node = at(job, 'container');
  if (node === undefined) return undefined;
  leaveOut(node, 'ports', "the container uses the node's network, so it needs no mapping", notes);
  const found = readImage(node, false, scope);
  if (found === undefined) return undefined;
  const { image, options, volumes } = found;
  const isPlain =
    options.length + volumes.length === 0 && !has(job, 'services') && hasPlainSteps(job);
  const steps = itemsOf(at(job, 'steps'));
  const scripts = steps.flatMap((step) => textOf(at(step, 'run')) ?? []);
  const others = steps.flatMap((step) => at(step, 'env') ?? []).map(subtreeText);
  if (!isPlain || hasExpression(image) || needsImage(image, scripts, [...values, ...others]))
    return containerOf(image, optionsText(options), volumes);
  notes.info(node, ...unneededImageNote(quote(image)));
  return undefined;
}

/** Whether all steps are scripts for the default shell in the workspace, or a checkout. */
function hasPlainSteps(job: InputNode): boolean {
  return (
    !has(job, 'defaults') &&
    itemsOf(at(job, 'steps')).every((step) =>
      has(step, 'run')
        ? !has(step, 'shell') && !has(step, 'working-directory')
        : /^actions\/checkout@/m.test(subtreeText(step)),
    )
  );
}
