/** Describes the node option `--gpu` in the generated reference. */
export const gpuReference: readonly string[] = [
  'Without this option, a node detects its devices when it starts, so restart it after a change to the hardware or the MIG layout:',
  [
    '| Vendor | Source | Not counted |',
    '|---|---|---|',
    '| NVIDIA | `nvidia-smi` | A GPU in MIG mode; each of its slices counts instead |',
    "| AMD | `/sys/class/kfd` on Linux | Graphics built into a Ryzen processor, devices that the node's user cannot open, and all AMD devices on a host with NVIDIA devices |",
  ].join('\n'),
  'Intel and Apple graphics are never counted. A node that is started with `CUDA_VISIBLE_DEVICES=4,5` or `ROCR_VISIBLE_DEVICES=4,5` owns only those devices. Use this to divide a host between several nodes, which would otherwise each assign all of them.',
  'Repeat the option for each device, as in `--gpu A100:memory=80GB --gpu A100:memory=80GB`:',
  [
    '| Value | Meaning |',
    '|---|---|',
    '| `NAME` | Declares the next device that the node owns |',
    '| `NAME:memory=SIZE` | Sets its memory. The default is the detected memory. A device of unknown memory gets only modules without `memory`. |',
    '| `NAME:id=INDEX` | Declares this device. A UUID works too. |',
    '| `NAME:vendor=amd` | Sets the vendor, `nvidia` or `amd`. The default follows from the name and from detection. |',
    '| `auto` | Declares the detected devices |',
    '| `none` | Declares no device |',
  ].join('\n'),
  'With `--gpu`, a module without `requires.gpu` sees no device, or is assigned one if it requires the label `gpu`. Without `--gpu`, such modules see all devices, and are not counted.',
];
