import assert from 'node:assert/strict';
import test from 'node:test';
import { offeredResources, usableMemory } from '../../src/io/resources.ts';
import { resolveOptions, type FlagValues } from '../../src/options.ts';
import { slurmAllocation } from '../../src/options/allocation.ts';
import { usableCores } from '../../src/options/cgroup.ts';
import { checkLibraryOptions } from '../../src/options/library-options.ts';

const MIB = 1024 ** 2;

test("reads an allocation from Slurm's environment variables", () => {
  const job = { SLURM_CPUS_ON_NODE: '4', SLURM_GTIDS: '0' };
  for (const [env, cores, mebibytes] of [
    [{}, Infinity, Infinity],
    [job, 4, Infinity],
    [{ ...job, SLURM_MEM_PER_NODE: '0' }, 4, Infinity],
    [{ ...job, SLURM_MEM_PER_NODE: '500' }, 4, 500],
    [{ ...job, SLURM_MEM_PER_NODE: '2G' }, 4, 2048],
    [{ ...job, SLURM_MEM_PER_CPU: '500' }, 4, 2000],
    [{ ...job, SLURM_MEM_PER_GPU: '500', SLURM_GPUS_ON_NODE: '2' }, 4, 1000],
    [{ ...job, SLURM_MEM_PER_NODE: '500', SLURM_GTIDS: '2,3' }, 2, 250],
    [{ ...job, SLURM_GTIDS: '0,1,2,3,4' }, 1, Infinity],
  ] as const)
    assert.deepEqual(slurmAllocation(env), { cores, memory: mebibytes * MIB }, JSON.stringify(env));
});

test('a node offers the lesser of its allocation and its host, unless options say otherwise', (t) => {
  const { env } = process;
  t.after(() => void (process.env = env));
  const offered = (flags: FlagValues) => {
    const { slots, reserve, memory } = resolveOptions(flags, process.env);
    return offeredResources(slots, reserve, memory);
  };
  process.env = { SLURM_CPUS_ON_NODE: '9999', SLURM_MEM_PER_NODE: '999999999' };
  assert.deepEqual(offered({}), { slots: usableCores(), memory: usableMemory() });
  process.env = { SLURM_CPUS_ON_NODE: '1', SLURM_MEM_PER_NODE: '300' };
  assert.deepEqual(offered({}), { slots: 1, memory: 300 * MIB });
  assert.deepEqual(offered({ reserve: 'memory=100MiB' }), { slots: 1, memory: 200 * MIB });
  assert.deepEqual(offered({ slots: '8', memory: '9TiB' }), { slots: 8, memory: 9 * MIB * MIB });
});

test('a node that a module starts does not take SKEIN_MEMORY for its option', () => {
  assert.equal(resolveOptions({}, { SKEIN_MEMORY: '1048576' }).memory, undefined);
  assert.equal(resolveOptions({}, { SKEIN_NODE_MEMORY: '2MiB' }).memory, 2 * MIB);
});

test('rejects a memory size without a unit or out of range', () => {
  for (const memory of ['500', '0B', '50%', '2000TiB'])
    assert.throws(() => resolveOptions({ memory }, {}), /--memory is "/);
  assert.throws(() => checkLibraryOptions({ memory: 500 }), /whole number of bytes/);
});
