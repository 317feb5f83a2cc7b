/** Provides the mask for a job's log, in the supervisor. */
import type { SecretValue } from '../../ports/executor.ts';
import { credentialsIn } from '../shared/node-credentials.ts';
import { maskOf, type SecretMask } from '../shared/secret-mask.ts';

/** The supervisor has all the node's variables that modules can inherit, and they never change. */
const credentials = credentialsIn(process.env);

export function jobMaskOf(secrets: readonly SecretValue[] | undefined): SecretMask | undefined {
  return maskOf(secrets, credentials);
}
