/** Derives the topics of `skein help` from the declarations. It reads files that only a checkout has. */
import { errorCodes, type ErrorCode } from '../../../../errors.ts';
import { definitions } from '../../../../options/definitions.ts';
import { moduleKeys } from '../../../../pipeline/fields/module/registry.ts';
import { pipelineKeys } from '../../../../pipeline/fields/pipeline/registry.ts';
import type { Keys } from '../../../../pipeline/fields/value-types.ts';
import type { Topic } from '../topic.ts';
import { errorEntry } from './error-entry.ts';
import { keyEntry, nestedIn } from './key-entry.ts';
import { optionEntry, optionName } from './option-entry.ts';

export function declaredTopics(): Topic[] {
  return [
    ...keyTopics('module key', moduleKeys),
    ...keyTopics('top-level key', pipelineKeys),
    ...definitions.map((option): Topic => ({
      kind: 'node option',
      name: optionName(option),
      variable: option.env,
      markdown: optionEntry(option),
    })),
    ...Object.keys(errorCodes).map((code): Topic => ({
      kind: 'error code',
      name: code,
      markdown: errorEntry(code as ErrorCode),
    })),
  ];
}

function keyTopics(kind: Topic['kind'], keys: Keys): Topic[] {
  return Object.entries(keys)
    .flatMap(([name, key]) => [[name, key] as const, ...nestedIn(name, key)])
    .map(([name, key]) => ({ kind, name, markdown: keyEntry(name, key) }));
}
