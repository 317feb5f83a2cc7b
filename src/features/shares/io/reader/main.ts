/**
 * The reader process of one share, which keeps a hanging mount away from the node. Its arguments
 * are the directory, its last known mount point, and optionally the module user as JSON.
 */
import { sizeText } from '../../../../core/text/size.ts';
import { errorMessage, tryOr } from '../../../../errors.ts';
import type { ModuleUser } from '../../../../executor/shared/confinement.ts';
import type { Stamps } from '../../../../ports/shares.ts';
import { becomeUser } from '../../../../executor/isolation/become-user.ts';
import type { FromReader, ReaderRequest, ReaderResults, ToReader } from '../messages.ts';
import { checkpointVersion } from './checkpoint-version.ts';
import { HealthCheck } from './health.ts';
import { HeldItem } from './held-item.ts';
import { PathProblem, problemOf } from './problem.ts';
import { beginResult, endResult, isWritten, setAside } from './result-marks.ts';
import { measureShare } from './share-space.ts';
import { ShareView } from './share-view.ts';
import { Stamper } from './stamper.ts';
import { ignoreWarningSignals } from '../../../../process/warning-signals.ts';

ignoreWarningSignals();
const [directory = '', lastMountPoint = '', user] = process.argv.slice(2);
if (user !== undefined) becomeUser(JSON.parse(user) as ModuleUser);

const health = new HealthCheck(directory, lastMountPoint);
const running = new Map<number, AbortController>();
const held = new Map<string, HeldItem>();

async function perform(
  request: ReaderRequest,
  view: ShareView,
): Promise<ReaderResults[keyof ReaderResults]> {
  const stamper = new Stamper(view);
  switch (request.type) {
    case 'check':
      return view.root;
    case 'space':
      return measureShare(view, request.written);
    case 'list':
      return stamper.list(request.queries);
    case 'stamp': {
      const results: Stamps[] = [];
      for (const one of request.requests) results.push(await stamper.stamp(one));
      return results;
    }
    case 'begin':
      return request.paths.map((path) => beginResult(view, path, request.writer));
    case 'end':
      return request.begun.map((one) => endResult(view, one, request.writer, request.hasSucceeded));
    case 'checkpoints':
      return request.paths.map((path) => checkpointVersion(view, path, request.others));
    case 'written':
      return request.begun.map((one) => isWritten(view, one));
    case 'setAside':
      return request.files.map((file) => setAside(view, file));
    case 'hold': {
      // An item that has just vanished is its command's problem, and not the share's.
      const item = tryOr(() => new HeldItem(view, request.hold), undefined);
      if (item !== undefined) held.set(request.hold.id, item);
      return undefined;
    }
    case 'change':
      return held.get(request.id)?.change();
    case 'restore':
      return held.get(request.id)?.restore() ?? { problem: 'it was no longer open', kept: [] };
    case 'release': {
      const space = measureShare(view, undefined);
      release(request.id);
      return space;
    }
    case 'read':
      return read(view, request.path, request.bytesMax).catch(problemOf);
  }
}

function release(id: string): void {
  held.get(id)?.close();
  held.delete(id);
}

async function read(view: ShareView, path: string, bytesMax: number): Promise<Uint8Array> {
  const file = view.refreshed(view.file(path));
  if (file.size > bytesMax)
    throw new PathProblem(`has ${sizeText(file.size)}, but the limit is ${sizeText(bytesMax)}`);
  const parts: Uint8Array[] = [];
  await view.read(file, (bytes) => parts.push(Buffer.from(bytes)));
  return Buffer.concat(parts);
}

/** A result counts only if the same mount was healthy before and after the work. */
async function answer(
  id: number,
  request: ReaderRequest,
  signal: AbortSignal,
): Promise<FromReader> {
  try {
    const before = health.inspect();
    const result = await perform(request, new ShareView(before, signal));
    const { root, mountPoint, mountId } = request.type === 'check' ? before : health.inspect();
    if (root !== before.root || mountId !== before.mountId)
      throw new Error(`${directory} was mounted again while it was being read`);
    return { id, health: { root, mountPoint }, result };
  } catch (error) {
    if (request.type === 'release') release(request.id);
    return { id, health: { problem: errorMessage(error) } };
  }
}

process.on('message', ({ id, request }: ToReader) => {
  if (request === 'cancel') return running.get(id)?.abort();
  const cancel = new AbortController();
  running.set(id, cancel);
  void answer(id, request, cancel.signal).then((reply) => {
    running.delete(id);
    if (!cancel.signal.aborted && process.connected) process.send!(reply);
  });
});
process.on('disconnect', () => {
  const rescues = Array.from(held.values(), (item) => item.rescue());
  void Promise.allSettled(rescues).then(() => process.kill(process.pid, 'SIGKILL'));
});
