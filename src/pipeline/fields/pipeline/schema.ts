import * as types from '../value-types.ts';
import { definePipelineField } from './field.ts';

export const schemaField = definePipelineField({
  keys: {
    $schema: {
      type: types.text(),
      description: 'The location of the JSON Schema, for editors. Skein ignores it.',
    },
  },
});
