/** Reads `container`: the image in which a module's command or steps run. */
import {
  templatesOfContainer,
  withContainerTemplates,
  type ContainerSpec,
} from '../../../../records/container.ts';
import { renamedTemplate } from '../../../expressions/renaming.ts';
import { templateWithWrittenNumbers } from '../../../params/number-params.ts';
import type { Span } from '../../../text/problems.ts';
import { defineField } from '../field.ts';
import { checkContainer, containerToJson, containerType, readContainer } from './read-container.ts';

export interface Containment {
  /** The container of the command or the steps. It is absent if they run directly on the node. */
  readonly container?: ContainerSpec;
}

export interface ContainerDraft {
  readonly containerSpan: Span;
}

export const containerField = defineField({
  keys: {
    container: {
      type: containerType,
      description:
        'The image in which `run` or all `steps` run, with Docker or podman: `IMAGE` or `{ image, options, volumes }`.',
      reference: 'src/pipeline/fields/module/action/container.md',
      expressions: true,
    },
  },
  draft: (fields): ContainerDraft => ({
    containerSpan: fields.get('container')?.span ?? fields.keySpan('container'),
  }),
  read(fields, problems): Containment {
    const container = readContainer(fields, true, problems);
    if (container === undefined) return {};
    if ((fields.get('run') ?? fields.get('steps') ?? fields.get('todo')) !== undefined)
      return { container };
    problems.add(
      fields.keySpan('container'),
      `${fields.label('container')} can only be used with \`run\` or \`steps\``,
      {
        hint: 'a function runs directly on the node; to run its code in an image, start it with `run`. In a reusable pipeline, set `container` on the modules',
      },
    );
    return {};
  },
  check({ module: { container }, containerSpan }, context) {
    if (container !== undefined) checkContainer(container, containerSpan, '`container`', context);
  },
  rewrite: ({ container }, rename) =>
    container === undefined
      ? {}
      : { container: withContainerTemplates(container, (text) => renamedTemplate(text, rename)) },
  templates: ({ container }) => (container === undefined ? [] : templatesOfContainer(container)),
  compile({ container }, { numbers }) {
    const withNumbers = (text: string): string => templateWithWrittenNumbers(text, numbers);
    return container === undefined
      ? {}
      : { container: withContainerTemplates(container, withNumbers) };
  },
  toJson: ({ container }) =>
    container === undefined ? {} : { container: containerToJson(container) },
});
