import { NAME_LENGTH_MAX } from '../../limits.ts';
import type { Fields } from '../../text/map-reader.ts';
import { quote, type Problems } from '../../text/problems.ts';
import * as types from '../value-types.ts';
import { definePipelineField } from './field.ts';

export const pipelineNameField = definePipelineField({
  keys: {
    name: {
      type: types.nonEmptyText(NAME_LENGTH_MAX),
      description: 'The name of the pipeline and of its runs.',
      default: "the file name, or the directory's name for `pipeline.yaml`",
    },
  },
  read: (fields, problems, { file }): { readonly name: string } => ({
    name: checkName(fields, problems) ?? file.defaultName,
  }),
  toJson: ({ name }) => ({ name }),
});

function checkName(fields: Fields, problems: Problems): string | undefined {
  const name = fields.text('name');
  const node = fields.get('name');
  if (name === undefined || node === undefined) return undefined;
  // Control characters would disturb terminals and logs.
  if (
    name.trim() !== '' &&
    name.length <= NAME_LENGTH_MAX &&
    name.isWellFormed() &&
    !/\p{Cc}/u.test(name) &&
    !name.includes('${{')
  )
    return name;
  problems.add(node.span, '`name` is not a valid pipeline name', {
    found: quote(name),
    allowed: `1 to ${NAME_LENGTH_MAX} characters on one line, without expressions`,
  });
  return undefined;
}
