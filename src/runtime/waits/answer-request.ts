/** Validates a client's answer before it is sent to the leader. */
import { SkeinError } from '../../errors.ts';
import { AUDIT_TEXT_LENGTH_MAX } from '../../records/access.ts';
import {
  ANSWER_VALUE_LENGTH_MAX,
  ANSWER_VALUES_MAX,
} from '../../records/automation/wait-limits.ts';
import type { Answer } from '../../records/automation/wait.ts';
import { NAME_LENGTH_MAX } from '../../records/limits.ts';
import type { AnswerRequest } from './api.ts';

/** @throws SkeinError REQUEST_INVALID if the answer cannot be encoded as it is. */
export function checkedAnswer({ verb, name, values = {}, by, token }: AnswerRequest): Answer {
  const entries = Object.entries(values);
  if (entries.length > ANSWER_VALUES_MAX)
    throw invalid(`the event has ${entries.length} values; the limit is ${ANSWER_VALUES_MAX}`);
  for (const each of [name, ...Object.keys(values)])
    if (each === '' || each.length > NAME_LENGTH_MAX || !each.isWellFormed())
      throw invalid(`a name must be valid text of 1 to ${NAME_LENGTH_MAX} characters`);
  for (const [key, value] of entries) {
    if (value.length > ANSWER_VALUE_LENGTH_MAX)
      throw invalid(
        `${key} has ${value.length} characters; the limit is ${ANSWER_VALUE_LENGTH_MAX}`,
      );
    if (!value.isWellFormed()) throw invalid(`${key} contains an unpaired surrogate`);
  }
  const actor = by.slice(0, AUDIT_TEXT_LENGTH_MAX).toWellFormed();
  return { verb, name, values, by: actor, ...(token && { token }) };
}

function invalid(message: string): SkeinError {
  return new SkeinError('REQUEST_INVALID', message);
}
