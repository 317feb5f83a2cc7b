/** Goal: a node reports its CPU model and machine type, and omits what it cannot detect. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { probeHardware } from '../../../src/executor/capabilities/hardware.ts';
import { NAME_LENGTH_MAX } from '../../../src/records/limits.ts';
import { folderWith } from '../../pipeline/helpers.ts';

const chassis = 'class/dmi/id/chassis_type';
const board = 'firmware/devicetree/base/model';
const declared = 'firmware/devicetree/base/chassis-type';

test('the machine type is detected from the chassis type or the device tree', async (t) => {
  const cases: [Record<string, string>, string | undefined][] = [
    [{ [chassis]: '3\n' }, 'desktop'],
    [{ [chassis]: '10\n' }, 'laptop'],
    [{ [chassis]: '23\n' }, 'server'],
    [{ [chassis]: '1\n' }, undefined],
    [{ [board]: 'Raspberry Pi 4 Model B Rev 1.4\0' }, 'sbc'],
    [{ [board]: 'Pine64 Pinebook Pro\0', [declared]: 'laptop\0' }, 'laptop'],
    [{ [board]: 'linux,dummy-virt\0' }, undefined],
    [{}, undefined],
  ];
  for (const [files, expected] of cases)
    assert.equal(probeHardware(await folderWith(t, files), '').machineType, expected);
});

test('the CPU model, if known, is a single line of limited length', async (t) => {
  const sys = await folderWith(t, {});
  assert.deepEqual(probeHardware(sys, ' Intel(R)  Xeon(R)\n'), { cpuModel: 'Intel(R) Xeon(R)' });
  assert.equal(probeHardware(sys, 'x'.repeat(9999)).cpuModel?.length, NAME_LENGTH_MAX);
  assert.deepEqual(probeHardware(sys, 'unknown'), {});
});
