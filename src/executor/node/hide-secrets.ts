/** Keeps secrets out of an outcome, which is stored in the replicated log and shown to viewers. */
import type { Json, Outcome } from '../../core/cell/spec/types.ts';
import type { Execution, SecretValue } from '../../ports/executor.ts';
import { credentialsIn } from '../shared/node-credentials.ts';
import { maskOf, type SecretMask } from '../shared/secret-mask.ts';
import { ERROR_OUTPUT } from '../shared/error-value.ts';
import { heldValue, plainValue } from '../../core/lib/values/output-values.ts';
import type { OutputValue } from '../../core/lib/values/opaque-json.ts';
import { secretInValue } from '../shared/secret-in-value.ts';

/**
 * Returns a function that provides the mask for an execution's secrets and the node's credentials.
 * Reading the environment takes longer than a short call, and most calls have nothing to mask.
 * @param inherited Returns the credentials that the execution can have, if they are known.
 */
export function lazyMaskOf(
  { secrets }: Execution,
  inherited: () => readonly SecretValue[] | undefined,
): () => SecretMask | undefined {
  let made: { readonly mask: SecretMask | undefined } | undefined;
  return () => (made ??= { mask: maskOf(secrets, inherited() ?? credentialsIn(process.env)) }).mask;
}

/**
 * Masks an outcome's messages, and removes the output values that contain a secret. That fails a
 * successful module, since its dependants would otherwise get an empty or a masked value. The
 * error that a function reports as a value is masked like a message.
 */
export function hideSecrets(outcome: Outcome, mask: SecretMask): Outcome {
  const values: [string, OutputValue][] = [];
  let problem = '';
  for (const [name, value] of Object.entries(outcome.values)) {
    if (name === ERROR_OUTPUT && outcome.error?.code === 'MODULE_THREW') {
      values.push([name, heldValue(masked(plainValue(value), mask))]);
      continue;
    }
    const secret = secretInValue([name, plainValue(value)], mask);
    if (secret === undefined) values.push([name, value]);
    else
      problem ||= `output ${name} contains the secret ${secret}; outputs are stored and shown, so name the secret in the module that needs it instead`;
  }
  const { files: _files, digests: _digests, names: _names, ...withoutFiles } = outcome;
  const error = outcome.error ?? (problem === '' ? null : { code: 'MODULE_OUTPUT', message: '' });
  const remark = outcome.remark === undefined ? {} : { remark: mask.message(outcome.remark) };
  if (error === null) return { ...outcome, ...remark };
  const message = [error.message, problem].filter((text) => text !== '').join('; ');
  return {
    ...(outcome.ok ? withoutFiles : outcome),
    ...remark,
    ok: false,
    values: Object.fromEntries(values),
    error: {
      ...error,
      message: mask.message(message),
      ...(error.step !== undefined && { step: mask.message(error.step) }),
    },
  };
}

function masked(value: Json, mask: SecretMask): Json {
  if (typeof value !== 'object' || value === null) {
    const text = mask.message(String(value));
    return text === String(value) ? value : text;
  }
  if (Array.isArray(value)) return value.map((member: Json) => masked(member, mask));
  return Object.fromEntries(
    Object.entries(value).map(([key, member]) => [mask.message(key), masked(member, mask)]),
  );
}
