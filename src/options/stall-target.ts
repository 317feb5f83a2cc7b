/** Reads `--notify-stalled`. The address may be a secret, so no error quotes it. */
import { SkeinError } from '../errors.ts';
import { ADDRESS_FORMS, parseAddress } from '../pipeline/text/notify-address.ts';
import type { NodeRuntimeInit } from '../runtime/init.ts';

/** @throws SkeinError OPTION_INVALID */
export function parseStallTarget(
  url: string,
  origin = 'notifyStalled',
): NonNullable<NodeRuntimeInit['stallTarget']> {
  const address = parseAddress(url);
  if (!('fault' in address)) return { url, format: address.format };
  throw new SkeinError('OPTION_INVALID', `${origin}: the address ${address.fault}`, {
    option: origin,
    hint: `Use ${ADDRESS_FORMS}.`,
  });
}
