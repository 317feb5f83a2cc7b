/** Reads `failed-files`, which chooses whether a module gets the artifacts of failures. */
import type { Span } from '../../../text/problems.ts';
import * as types from '../../value-types.ts';
import { defineField } from '../field.ts';
import { itemsField } from './items.ts';

const KEY = 'failed-files';
const choices = ['include', 'omit'] as const;

export interface FailedFiles {
  /** Whether the module's inputs have the artifacts that failed dependencies and items have kept. */
  readonly failedFiles?: (typeof choices)[number];
}

export interface FailedFilesDraft {
  readonly failedFilesSpan: Span;
}

export const failedFilesField = defineField({
  keys: {
    [KEY]: {
      type: types.choice(choices),
      description:
        "Whether the module's `inputs` also have the artifacts that a failed dependency, or a failed item of one, has kept with `outputs-on-failure`.",
      reference: 'src/pipeline/fields/module/items/failed-files.md',
      default: '`omit`',
    },
  },
  dependsOn: [itemsField],
  draft: (fields): FailedFilesDraft => ({ failedFilesSpan: fields.keySpan(KEY) }),
  read(fields, problems): FailedFiles {
    const text = fields.text(KEY);
    const failedFiles = choices.find((choice) => choice === text);
    if (text !== undefined && failedFiles === undefined)
      fields.wrong(fields.get(KEY)!, KEY, 'is not a known choice', { allowed: choices.join(', ') });
    if (failedFiles === 'include' && fields.get('inputs') === undefined)
      problems.add(fields.keySpan(KEY), `${fields.label(KEY)} can only be used with \`inputs\``, {
        hint: 'take the artifact with inputs: { NAME: "${{ needs.MODULE.outputs.OUTPUT }}" }',
      });
    return failedFiles === undefined ? {} : { failedFiles };
  },
  check({ module, foreach, failedFilesSpan }, { scope, problems }): void {
    const listsArtifact = scope.item === 'file' && foreach?.foreach.source.type === 'need';
    if (module.failedFiles === 'include' && listsArtifact)
      problems.add(
        failedFilesSpan,
        `${scope.label}: \`${KEY}: include\` cannot be used with \`foreach\` over an artifact`,
        { hint: 'take the artifact with `inputs`, and loop over its files in the command' },
      );
  },
  compile: ({ failedFiles }) => (failedFiles === 'include' ? { failedFiles } : {}),
  toJson: ({ failedFiles }) => (failedFiles === undefined ? {} : { [KEY]: failedFiles }),
});
