/** Parses the values of `--reserve`. */
import { SLOTS_MAX } from './limits.ts';
import { invalid, parseBytes, parseInteger } from './values.ts';

/** The resources that are kept for the node itself, and not offered to modules. */
export interface Reserve {
  /** The number of CPU slots. */
  readonly cpu?: number;
  /** The memory in bytes. */
  readonly memory?: number;
}

/** Parses `cpu=1`, `memory=2GiB`, or both separated by a comma. */
export function parseReserve(text: string, origin: string): Reserve {
  const reserve: { cpu?: number; memory?: number } = {};
  for (const part of text.split(',')) {
    const [, name, amount = ''] = /^(cpu|memory)=(.+)$/.exec(part.trim()) ?? [];
    if (name === 'cpu') reserve.cpu = parseInteger(amount, `${origin} cpu`, 0, SLOTS_MAX);
    else if (name === 'memory') reserve.memory = parseBytes(amount, `${origin} memory`);
    else throw invalid(origin, text, 'cpu=N, memory=SIZE or both, such as cpu=1,memory=2GiB');
  }
  return reserve;
}
