/** Reads `requires.gpu`, which is a number of devices or `{ count, memory }`. */
import { GPUS_MAX, type GpuRequest } from '../../../records/gpus.ts';
import { Fields } from '../../text/map-reader.ts';
import type { Problems } from '../../text/problems.ts';
import type { ValueType } from '../value-types.ts';
import * as types from '../value-types.ts';

/** A count of 0 lets some items of a matrix run without a GPU. */
const COUNT = { min: 0, max: GPUS_MAX };

/** @param perItem The type of a value that contains an expression. */
export function gpuRequestType(perItem: ValueType): ValueType {
  const count = types.anyOf(types.integer(COUNT.min, COUNT.max), perItem);
  return types.anyOf(
    count,
    types.map({
      count: { type: count, description: 'The number of GPUs.', default: '`1`', expressions: true },
      memory: {
        type: types.anyOf(types.size, perItem),
        description: 'The memory that each GPU must have, such as `20GiB`.',
        default: 'any',
        expressions: true,
      },
    }),
  );
}

/** Returns the request in the map under `requires`, or undefined if it asks for no device. */
export function checkGpuRequest(requires: Fields, problems: Problems): GpuRequest | undefined {
  const node = requires.get('gpu');
  if (node === undefined) return undefined;
  if (node.kind !== 'map') return requestOf(requires.integer('gpu', COUNT) ?? 0, 0);
  const gpu = new Fields(node, requires.label('gpu'), { known: ['count', 'memory'] }, problems);
  return requestOf(gpu.integer('count', COUNT) ?? 1, gpu.size('memory') ?? 0);
}

function requestOf(count: number, memory: number): GpuRequest | undefined {
  return count === 0 ? undefined : { count, memory };
}
