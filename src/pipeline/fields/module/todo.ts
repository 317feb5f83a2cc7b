/** Reads `todo`, which marks a module that must be edited before it may run (`compile/todo.ts`). */
import type { Fields } from '../../text/map-reader.ts';
import * as types from '../value-types.ts';
import { defineField } from './field.ts';

/** Entries in one `todo`. @limit pipeline */
export const TODO_ENTRIES_MAX = 1000;

export interface Todo {
  /** What remains to be done, including the `todo` of the pipeline. Absent if there is nothing. */
  readonly todo?: readonly string[];
  /** A module with a `todo` that comes before this one, but that `--only` has left out. */
  readonly behindTodo?: string;
}

export const todoType = types.oneOrList(types.nonEmptyText(), { maxItems: TODO_ENTRIES_MAX });

export function readTodo(fields: Fields): readonly string[] {
  return (fields.texts('todo', TODO_ENTRIES_MAX) ?? []).map(({ text }) => text);
}

export const todoField = defineField({
  keys: {
    todo: {
      type: todoType,
      description:
        'What must be edited before the module may run. Until the key is removed, the module and all modules behind it fail instead of running. `pipeline import` writes it.',
      reference: 'src/pipeline/fields/module/todo.md',
    },
  },
  read(fields, _problems, { pipeline }): Todo {
    const todo = [...(pipeline.todo ?? []), ...readTodo(fields)];
    return todo.length === 0 ? {} : { todo };
  },
  toJson: ({ todo }) => (todo === undefined ? {} : { todo }),
});
