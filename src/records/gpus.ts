/** Declares the GPUs that a node offers and that a module requests. */
import { MEMORY_BYTES_MAX, NAME_LENGTH_MAX } from './limits.ts';
import { struct, text, whole, type Infer } from './shape.ts';

/** GPUs of one node, and in the `requires` of one module. @limit pipeline */
export const GPUS_MAX = 64;

export type GpuVendor = 'nvidia' | 'amd';

/** A GPU, or a MIG slice of one, that the node assigns to one module at a time. */
export const gpuDevice = struct({
  name: text(NAME_LENGTH_MAX),
  /** Memory in bytes, or 0 if it is unknown. */
  memory: whole(0, MEMORY_BYTES_MAX),
  vendor: text<GpuVendor>(NAME_LENGTH_MAX),
  /** The value that selects the device in the vendor's variable: an index, or a MIG slice's UUID. */
  id: text(NAME_LENGTH_MAX),
  /** The UUID, or '' if it is unknown. */
  uuid: text(NAME_LENGTH_MAX),
  /** The render node of an AMD device, such as `/dev/dri/renderD128`. Otherwise ''. */
  path: text(NAME_LENGTH_MAX),
});

export const gpuRequest = struct({
  count: whole(1, GPUS_MAX),
  /** The memory in bytes that each device must have, or 0 for any device. */
  memory: whole(0, MEMORY_BYTES_MAX),
});

/** Stands for the holder of a device that the node has lost, which is therefore never free. */
export const WITHDRAWN_FENCE = Number.MAX_SAFE_INTEGER;

/** A device in use, as the node reports it to the leader. */
export const gpuHolder = struct({
  /** The position in the node's list of devices. */
  device: whole(0, GPUS_MAX - 1),
  /** The fence of the execution, 0 if it was started in the node's previous cell, or `WITHDRAWN_FENCE`. */
  fence: whole(0, Number.MAX_SAFE_INTEGER),
});

export type GpuHolder = Infer<typeof gpuHolder>;
export type GpuDevice = Infer<typeof gpuDevice>;
export type GpuRequest = Infer<typeof gpuRequest>;
