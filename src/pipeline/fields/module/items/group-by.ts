/** Reads `group-by`, with which a `foreach` takes the rows of a table in groups. */
import { NAME_LENGTH_MAX } from '../../../../records/limits.ts';
import { hasExpression } from '../../../expressions/syntax.ts';
import { GROUP_COLUMNS_MAX } from '../../../limits.ts';
import type { Fields } from '../../../text/map-reader.ts';
import type { Problems } from '../../../text/problems.ts';
import * as types from '../../value-types.ts';

const KEY = 'group-by';

export const groupByKey: types.Keys<typeof KEY> = {
  [KEY]: {
    type: types.oneOrList(types.nonEmptyText(NAME_LENGTH_MAX), {
      minItems: 1,
      maxItems: GROUP_COLUMNS_MAX,
    }),
    description:
      'With `foreach` over a table parameter, runs the module once for each group of rows that are equal in these columns. Every other column of `item` is then a list.',
    reference: 'src/pipeline/fields/module/items/group-by.md',
  },
};

export function readGroupBy(fields: Fields, problems: Problems): readonly string[] | undefined {
  const node = fields.get(KEY);
  if (node === undefined) return undefined;
  if (fields.get('foreach') === undefined) {
    problems.add(fields.keySpan(KEY), `${fields.label(KEY)} can only be used with \`foreach\``, {
      hint: 'add `foreach: ${{ params.NAME }}`, where NAME is a parameter of `type: table`',
    });
    return undefined;
  }
  const before = problems.count;
  const columns = (fields.texts(KEY, GROUP_COLUMNS_MAX) ?? []).map(({ text }) => text);
  if (problems.count > before) return undefined;
  if (columns.length > 0 && columns.every(isColumnName)) return columns;
  return fields.wrong(node, KEY, 'must name columns of the table', {
    allowed: 'a name such as sample, or a list such as [patient, tissue]',
  });
}

function isColumnName(text: string): boolean {
  const isName = text.trim() !== '' && text.length <= NAME_LENGTH_MAX && text.isWellFormed();
  return isName && !hasExpression(text);
}
