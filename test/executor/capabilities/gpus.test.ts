/** Detecting and declaring GPUs. The samples follow output that owners of these devices published. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import test from 'node:test';
import { detectAmd } from '../../../src/executor/capabilities/gpus/amd.ts';
import {
  declaredDevices,
  detectedDevices,
  type Detected,
} from '../../../src/executor/capabilities/gpus/devices.ts';
import { parseNvidia } from '../../../src/executor/capabilities/gpus/nvidia.ts';
import { runArguments } from '../../../src/executor/drivers/container/run-arguments.ts';
import { killGpuUsers } from '../../../src/executor/process/kill-gpu-users.ts';
import { gpuOptions, withGpus } from '../../../src/executor/shared/gpus.ts';
import { parseGpus, type DeclaredGpu } from '../../../src/options/gpus.ts';
import type { GpuDevice } from '../../../src/records/gpus.ts';

const LIST = `GPU 0: NVIDIA H100 80GB HBM3 (UUID: GPU-afddd1b4-4464-96c8-a712-aaeb0acf1170)
GPU 1: NVIDIA H100 80GB HBM3 (UUID: GPU-6faf0136-7870-5767-10be-a0827a158829)
GPU 2: NVIDIA H100 80GB HBM3 (UUID: GPU-20d20fc3-bcc7-e715-32d6-ffd646ea062f)
GPU 3: NVIDIA H100 80GB HBM3 (UUID: GPU-182e6bd5-b7ac-e0a6-48cf-96e198063dd3)
  MIG 1g.20gb     Device  0: (UUID: MIG-56679450-0984-50db-83a3-7e549eb60883)
  MIG 1g.20gb     Device  1: (UUID: MIG-a155b8d5-2484-52fc-a2ed-e47dc89996cd)
`;
const TABLE =
  '0, 81559, Disabled\n1, 81559, Disabled\n2, 81559, Enabled\n3, [Insufficient Permissions], Enabled\n';
const SLICES = [
  'MIG-56679450-0984-50db-83a3-7e549eb60883',
  'MIG-a155b8d5-2484-52fc-a2ed-e47dc89996cd',
];
const host: Detected = { nvidia: parseNvidia(LIST, TABLE), amd: [] };
const bare: Detected = { nvidia: [], amd: [] };

function ids(devices: readonly GpuDevice[]): string[] {
  return devices.map(({ id }) => id);
}

function declared(texts: string[], detected = bare, env = {}): GpuDevice[] {
  return declaredDevices(parseGpus(texts) as DeclaredGpu[], detected, env);
}

test('NVIDIA GPUs are listed by index, and MIG instances by UUID', () => {
  assert.deepEqual(
    detectedDevices(host, {}).map(({ id, name, memory }) => [id, name, memory]),
    [
      ['0', 'NVIDIA H100 80GB HBM3', 81_559 * 2 ** 20],
      ['1', 'NVIDIA H100 80GB HBM3', 81_559 * 2 ** 20],
      ...SLICES.map((id) => [id, 'NVIDIA H100 80GB HBM3 MIG 1g.20gb', 20e9]),
    ],
  );
  assert.deepEqual(ids(parseNvidia(LIST.replaceAll('\n', '\r\n'), '')), ['0', '1', '2', ...SLICES]);
  const [orin] = parseNvidia('GPU 0: Orin (nvgpu) (UUID: 36baf986-26a8)', '0, [N/A], [N/A]');
  assert.deepEqual([orin?.name, orin?.memory], ['Orin (nvgpu)', 0]);
  for (const text of ['No devices found.', 'Failed to initialize NVML: Unknown Error'])
    assert.deepEqual(parseNvidia(text, text), []);
});

test('a node uses only the GPUs listed in its CUDA_VISIBLE_DEVICES', () => {
  const cases: [string, string[]][] = [
    ['1', ['1']],
    ['1, 0,1', ['1', '0']],
    ['GPU-6faf', ['1']],
    ['3', SLICES],
    [SLICES[1]!, [SLICES[1]!]],
    ['0,-1,1', ['0']],
    ['NoDevFiles', []],
    ['', []],
  ];
  for (const [value, expected] of cases)
    assert.deepEqual(ids(detectedDevices(host, { CUDA_VISIBLE_DEVICES: value })), expected, value);
});

test('AMD GPUs are numbered as in ROCm, and integrated GPUs are ignored', (t) => {
  const root = mkdtempSync(join(tmpdir(), 'skein-kfd-'));
  t.after(() => rmSync(root, { recursive: true }));
  const write = (path: string, text = ''): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  };
  const node = (at: number, simds: number, version: number, minor: number, serial = '0'): void => {
    const directory = `sys/class/kfd/kfd/topology/nodes/${at}`;
    write(
      `${directory}/properties`,
      `simd_count ${simds}\ngfx_target_version ${version}\nvendor_id 4098\ndrm_render_minor ${minor}\nunique_id ${serial}\n`,
    );
    write(
      `${directory}/mem_banks/0/properties`,
      'heap_type 2\nsize_in_bytes 34208743424\nflags 0\n',
    );
  };
  node(0, 0, 0, 0);
  node(1, 4, 100_306, 129);
  node(2, 480, 90_008, 130);
  node(3, 128, 120_001, 128, '6284653937388565550');
  node(10, 416, 90_010, 136);
  for (const minor of [128, 129, 136]) write(`dev/dri/renderD${minor}`);
  const detected = { nvidia: [], amd: detectAmd(root) };
  assert.deepEqual(
    detectedDevices(detected, {}).map(({ id, name, memory, path }) => [id, name, memory, path]),
    [
      ['1', 'AMD gfx1201', 34_208_743_424, '/dev/dri/renderD128'],
      ['2', 'AMD gfx90a', 34_208_743_424, '/dev/dri/renderD136'],
    ],
  );
  const both = { ROCR_VISIBLE_DEVICES: '2,1', HIP_VISIBLE_DEVICES: '0' };
  assert.deepEqual(ids(detectedDevices(detected, both)), ['2']);
  assert.deepEqual(ids(declared(['a', 'b', 'c'], detected)), ['1', '2', '0']);
  assert.deepEqual(ids(detectedDevices({ ...host, amd: detected.amd }, {})), ['0', '1', ...SLICES]);
});

test("each --gpu flag declares one of the node's visible devices", () => {
  const [first, second] = declared(['A100:memory=80GB', 'A100:id=0']);
  assert.deepEqual([first?.id, first?.memory, second?.id, second?.memory], ['1', 80e9, '0', 0]);
  assert.deepEqual(ids(declared(['a', 'a'], bare, { CUDA_VISIBLE_DEVICES: '4,5' })), ['4', '5']);
  assert.deepEqual(declared(['mine:id=1'], host), [{ ...host.nvidia[1], name: 'mine' }]);
  assert.equal(declared(['MI300X'])[0]?.vendor, 'amd');
  assert.deepEqual(
    [parseGpus([]), parseGpus(['auto']), parseGpus(['none'])],
    [undefined, 'auto', []],
  );
});

test('--gpu rejects malformed, duplicate and missing devices', () => {
  const cases: [string[], RegExp][] = [
    [['2'], /not a number/],
    [['a:80GB'], /NAME\[:memory=SIZE\]/],
    [['a:memory=80'], /--gpu memory/],
    [['auto', 'a'], /auto cannot be combined/],
    [['a:id=0', 'b:id=GPU-afddd1b4-4464-96c8-a712-aaeb0acf1170'], /names device 0 twice/],
    [['a:id=7'], /names device 7, but the node can use only 0, 1, MIG-/],
    [['a', 'a', 'a', 'a', 'a'], /declares 5 devices/],
    [['a:vendor=amd', 'b:vendor=nvidia'], /two vendors/],
    [Array.from({ length: 65 }, () => 'a'), /the limit is 64/],
  ];
  for (const [texts, message] of cases)
    assert.throws(() => declared(texts, host), { code: 'OPTION_INVALID', message });
});

test('NVIDIA devices are indexed in PCI order and renumbered from 0 in a container', () => {
  const gpus = declared(['a:id=2', 'a:id=3']);
  const env = { A: 'b', CUDA_VISIBLE_DEVICES: '0', NVIDIA_VISIBLE_DEVICES: 'all' };
  assert.deepEqual(withGpus(env, gpus), {
    A: 'b',
    CUDA_VISIBLE_DEVICES: '2,3',
    CUDA_DEVICE_ORDER: 'PCI_BUS_ID',
  });
  assert.equal(withGpus(env, gpus, 'container')['CUDA_VISIBLE_DEVICES'], '0,1');
  assert.equal(withGpus(env, undefined), env);
  const request = { image: 'i', reference: 'i', options: [], volumes: [] };
  const { args } = runArguments(
    { name: 'docker', path: 'docker', isRootless: false },
    { request, mark: 'm', sharesFiles: false, network: [], gpus },
    { path: '/e', work: '/e/work' },
  );
  assert.ok(args.includes('--gpus="device=2,3"'), args.join(' '));
  assert.deepEqual(gpuOptions('podman', gpus), [
    '--device=nvidia.com/gpu=2',
    '--device=nvidia.com/gpu=3',
  ]);
});

test('AMD devices are selected by ROCR_VISIBLE_DEVICES, and numbered from 0 for HIP', () => {
  const undetected = declared(['Radeon:id=3']);
  const gpus = undetected.map((device) => ({ ...device, path: '/dev/dri/renderD131' }));
  const env = { CUDA_VISIBLE_DEVICES: '1', HIP_VISIBLE_DEVICES: '1', GPU_DEVICE_ORDINAL: '1' };
  assert.deepEqual(withGpus(env, gpus), { ROCR_VISIBLE_DEVICES: '3', HIP_VISIBLE_DEVICES: '0' });
  assert.deepEqual(withGpus(env, gpus, 'container'), {
    ROCR_VISIBLE_DEVICES: '0',
    HIP_VISIBLE_DEVICES: '0',
  });
  assert.deepEqual(gpuOptions('docker', gpus), [
    '--device=/dev/kfd',
    '--device=/dev/dri/renderD131',
  ]);
  assert.deepEqual(withGpus(env, undetected, 'container'), {
    ROCR_VISIBLE_DEVICES: '3',
    HIP_VISIBLE_DEVICES: '0',
  });
  assert.deepEqual(gpuOptions('docker', undetected), ['--device=/dev/kfd', '--device=/dev/dri']);
});

test('a GPU stays reserved until the killed process using it has exited', async () => {
  const answers = [false, false, false, true];
  const events: string[] = [];
  await killGpuUsers(
    { groups: new Set(), owns: () => false, known: new Map() },
    {
      killer: { kill: () => Promise.resolve(answers.shift()!) },
      notify: ({ event }) => events.push(event),
    },
    0,
  );
  assert.deepEqual([answers, events], [[], ['gpu-not-freed']]);
});
