/** Detects the CPU model and the type of machine. They are shown to users and never scheduled on. */
import { readFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { join } from 'node:path';
import type { Capabilities } from '../../core/cell/spec/types.ts';
import { tryOr } from '../../errors.ts';
import { NAME_LENGTH_MAX } from '../../records/limits.ts';

/** The SMBIOS chassis types (DMTF DSP0134, section 7.4.1) of each type of machine. */
const CHASSIS_TYPES = {
  desktop: [3, 4, 5, 6, 7, 13, 15, 16, 24, 35, 36],
  laptop: [8, 9, 10, 14, 30, 31, 32],
  server: [17, 23, 25, 28, 29],
};

/**
 * Returns the fields that can be detected.
 * @param sys The mount point of Linux's sysfs.
 * @param model The CPU model that the operating system reports.
 */
export function probeHardware(
  sys = '/sys',
  model = cpus()[0]?.model ?? '',
): Pick<Capabilities, 'cpuModel' | 'machineType'> {
  const cpuModel = model
    .replaceAll(/[^!-~]+/g, ' ')
    .trim()
    .slice(0, NAME_LENGTH_MAX);
  const machineType = machineTypeOf(sys);
  return {
    ...(cpuModel !== '' && cpuModel !== 'unknown' && { cpuModel }),
    ...(machineType !== undefined && { machineType }),
  };
}

function machineTypeOf(sys: string): string | undefined {
  const chassis = Number(read(join(sys, 'class/dmi/id/chassis_type')));
  const known = Object.entries(CHASSIS_TYPES).find(([, codes]) => codes.includes(chassis));
  if (known !== undefined) return known[0];
  const tree = join(sys, 'firmware/devicetree/base');
  const declared = read(join(tree, 'chassis-type'));
  if (Object.hasOwn(CHASSIS_TYPES, declared)) return declared;
  if (declared === 'convertible' || declared === 'tablet') return 'laptop';
  if (declared !== '' && declared !== 'embedded') return undefined;
  // Boards name themselves in the device tree, but so do some virtual machines.
  const board = read(join(tree, 'model'));
  return board === '' || /virt|qemu|xen/i.test(board) ? undefined : 'sbc';
}

/** Returns a file's text, or '' if it cannot be read. Device tree strings end with a NUL. */
function read(file: string): string {
  return tryOr(() => readFileSync(file, 'utf8').replaceAll('\0', '').trim(), '');
}
