/** Checks that the devices which a node has detected at its start are still listed. */
import type { FindGpus } from '../../../ports/gpus.ts';
import type { GpuDevice } from '../../../records/gpus.ts';
import { detectAmd } from './amd.ts';
import { detectNvidia } from './nvidia.ts';

export const findGpusAgain: FindGpus = (devices, done) => {
  const listing: Promise<GpuDevice[]> = devices.some(({ vendor }) => vendor === 'amd')
    ? Promise.resolve(detectAmd())
    : detectNvidia();
  void listing.then((listed) => done(devices.map((device) => asListed(device, listed))));
};

/** The indices of the other devices can shift when one is lost. */
function asListed(device: GpuDevice, listed: readonly GpuDevice[]): GpuDevice | undefined {
  const isOnlyDeclared = device.uuid === '' && device.path === '';
  if (isOnlyDeclared) return device;
  const found = listed.find(({ uuid, path }) => uuid === device.uuid && path === device.path);
  return found && { ...device, id: found.id };
}
