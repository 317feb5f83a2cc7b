/** Reads the top-level `todo`, which every module inherits. */
import { readTodo, todoType } from '../module/todo.ts';
import { definePipelineField } from './field.ts';

export interface TodoDraft {
  readonly todo: readonly string[];
}

export const pipelineTodoField = definePipelineField({
  keys: {
    todo: {
      type: todoType,
      description: 'What must be edited before any module may run. See `todo` of a module.',
    },
  },
  draft: (fields): TodoDraft => ({ todo: readTodo(fields) }),
});
