/**
 * Reruns, triggers and webhooks keep the spelling of the JSON number `1.0`, but also accept it for
 * a parameter that allows only `1`.
 */
import { own } from '../../core/lib/own.ts';
import { SkeinError } from '../../errors.ts';
import type { Params } from './spec.ts';

/**
 * Calls `use` with the parameters as written. If it refuses some that were JSON numbers, it is
 * called again with their values.
 * @param plain The same parameters as `JSON.parse` reads them.
 */
export async function orPlainNumbers<T>(
  written: Params,
  plain: Params | undefined,
  use: (params: Params) => Promise<T>,
): Promise<T> {
  try {
    return await use(written);
  } catch (error) {
    if (!(error instanceof SkeinError) || error.code !== 'PARAM_INVALID') throw error;
    const problems = (error.data['problems'] ?? []) as readonly { readonly param: string }[];
    const numbers = problems.flatMap(({ param }) => {
      const value = own(plain, param);
      return typeof value === 'number' && value !== written[param] ? [[param, value] as const] : [];
    });
    if (numbers.length === 0) throw error;
    return use({ ...written, ...Object.fromEntries(numbers) });
  }
}
