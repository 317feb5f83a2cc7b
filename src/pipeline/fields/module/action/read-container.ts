/** Reads, checks and prints the `container` of a module or a service. */
import { imageFault, optionsFault, volumeFault } from '../../../../core/lib/container-arguments.ts';
import { templatesOfContainer, type ContainerSpec } from '../../../../records/container.ts';
import type { Json } from '../../../../records/json.ts';
import { CONTAINER_WORD_LENGTH_MAX, CONTAINER_WORDS_MAX } from '../../../../records/limits.ts';
import { splitWords } from '../../../shell/words.ts';
import { Fields } from '../../../text/map-reader.ts';
import type { Problems, Span } from '../../../text/problems.ts';
import { checkTemplate, type CheckContext } from '../../references.ts';
import * as types from '../../value-types.ts';

const image = types.nonEmptyText(CONTAINER_WORD_LENGTH_MAX);
const words = types.oneOrList(types.text(), { maxItems: CONTAINER_WORDS_MAX });

const mapType = types.map({
  image: {
    type: image,
    description: 'The name of the image, such as `node:22`.',
    required: true,
    expressions: true,
  },
  options: {
    type: words,
    description:
      'Further options for `docker run` or `podman run`, such as `--user root`. A string is split into words at spaces outside quotes.',
    expressions: true,
  },
  volumes: {
    type: words,
    description:
      'Mounts, as `SOURCE:/TARGET` or `SOURCE:/TARGET:ro`. The source is `/PATH` on the node, `./PATH` in the working directory, or the name of a volume.',
    expressions: true,
  },
});

export const containerType = types.anyOf(image, mapType);

const vocabulary = {
  known: types.keyNames(mapType),
  foreign: {
    name: 'use `image`',
    env: 'put `env` next to `container`',
    ports: "a module uses the node's network; for a service, use `port` and `container-port`",
    credentials: 'log in on the nodes, with `docker login` or `podman login`',
    entrypoint: 'write the command in `run`',
  },
};

/**
 * Returns the container, or undefined if there is none or it is invalid.
 * @param sharesFiles Whether the container works in the execution's directory.
 */
export function readContainer(
  owner: Fields,
  sharesFiles: boolean,
  problems: Problems,
): ContainerSpec | undefined {
  const node = owner.get('container');
  if (node === undefined) return undefined;
  if (node.kind === 'list')
    return owner.wrong(node, 'container', 'must be the name of an image or a map', {
      allowed: 'IMAGE, or { image, options, volumes }',
    });
  if (node.kind !== 'map') {
    const name = readImage(owner, 'container');
    return name === undefined ? undefined : { image: name, options: [], volumes: [] };
  }
  const fields = new Fields(node, owner.label('container'), vocabulary, problems);
  if (fields.get('image') === undefined)
    problems.add(node.span, `${fields.where} has no \`image\``, { allowed: 'image: NAME' });
  const name = readImage(fields, 'image');
  const options = readOptions(fields, sharesFiles, problems);
  const volumes = (fields.texts('volumes', CONTAINER_WORDS_MAX) ?? []).map(({ text, span }) => {
    const fault = wordFault(text) || volumeFault(text);
    if (fault !== '') problems.add(span, `${fields.label('volumes')} ${fault}`);
    return text;
  });
  return name === undefined ? undefined : { image: name, options, volumes };
}

function readImage(fields: Fields, key: string): string | undefined {
  const name = fields.text(key);
  const fault = name === undefined ? '' : wordFault(name) || imageFault(name);
  if (fault === '') return name;
  return fields.wrong(fields.get(key)!, key, fault, {
    allowed: 'a name such as node:22 or ghcr.io/team/tool:1.4',
  });
}

function readOptions(fields: Fields, sharesFiles: boolean, problems: Problems): readonly string[] {
  const node = fields.get('options');
  if (node === undefined) return [];
  const texts = (fields.texts('options', CONTAINER_WORDS_MAX) ?? []).map(({ text }) => text);
  const refuse = (fault: string): [] => {
    problems.add(node.span, `${fields.label('options')} ${fault}`);
    return [];
  };
  const textFault = texts.map(wordFault).find((fault) => fault !== '');
  if (textFault !== undefined) return refuse(textFault);
  const options = node.kind === 'list' ? texts : splitWords(texts[0] ?? '');
  if (options === undefined) return refuse('has a quote that is not closed');
  if (options.length > CONTAINER_WORDS_MAX)
    return refuse(`has more than ${CONTAINER_WORDS_MAX} words`);
  const fault = optionsFault(options, sharesFiles);
  return fault === '' ? options : refuse(fault);
}

function wordFault(text: string): string {
  if (text.length > CONTAINER_WORD_LENGTH_MAX)
    return `has more than ${CONTAINER_WORD_LENGTH_MAX} characters`;
  return text.includes('\0') || !text.isWellFormed()
    ? 'contains a NUL character or an unpaired surrogate'
    : '';
}

/** Reports the invalid expressions of a container. */
export function checkContainer(
  container: ContainerSpec,
  span: Span,
  key: string,
  { scope, text, problems }: CheckContext,
): void {
  for (const template of templatesOfContainer(container))
    checkTemplate(template, span, text, { ...scope, label: `${scope.label}: ${key}` }, problems);
}

export function containerToJson({ image: name, options, volumes }: ContainerSpec): Json {
  if (options.length === 0 && volumes.length === 0) return name;
  return {
    image: name,
    ...(options.length === 0 ? {} : { options }),
    ...(volumes.length === 0 ? {} : { volumes }),
  };
}
