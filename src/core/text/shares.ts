/** Describes a node's shares. */
import { shareTool } from '../cell/spec/shares/share-path.ts';
import type { Capabilities } from '../cell/spec/types.ts';

/** Returns a text such as `media=/mnt/nas (unavailable)` for each share. */
export function shareTexts({ shares = {}, tools }: Capabilities): string[] {
  return Object.entries(shares).map(
    ([name, path]) => `${name}=${path}${shareTool(name) in tools ? '' : ' (unavailable)'}`,
  );
}
