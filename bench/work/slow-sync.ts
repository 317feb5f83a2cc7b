/** Imitates a disk whose syncs are slow, with a library that the nodes preload. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { PeerMissing } from '../peers/bullmq-api.ts';

const SOURCE = `
#define _GNU_SOURCE
#include <dlfcn.h>
#include <time.h>

#define SLOW(name) \\
  int name(int fd) { \\
    struct timespec left = { DELAY_MS / 1000, DELAY_MS % 1000 * 1000000L }; \\
    while (nanosleep(&left, &left) != 0) continue; \\
    return ((int (*)(int))dlsym(RTLD_NEXT, #name))(fd); \\
  }

SLOW(fsync)
SLOW(fdatasync)
SLOW(syncfs)
`;

/**
 * Returns the environment variables that make each sync of a process take `delayMs` longer.
 * @throws PeerMissing
 */
export function slowSyncEnvironment(directory: string, delayMs: number): Record<string, string> {
  const library = join(directory, 'slow-sync.so');
  const args = ['-shared', '-fPIC', `-DDELAY_MS=${delayMs}`, '-o', library, '-xc', '-', '-ldl'];
  if (process.platform !== 'linux' || spawnSync('gcc', args, { input: SOURCE }).status !== 0)
    throw new PeerMissing('slow syncs need Linux and gcc');
  // Syncs that go through io_uring would bypass the library.
  return { LD_PRELOAD: library, UV_USE_IO_URING: '0' };
}
