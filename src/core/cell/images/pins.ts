/**
 * A run's image pins. The first node that needs an image resolves its name, and the first `pin`
 * command in the log decides the image for all executions of the run. See src/core/cell/README.md.
 * Packages are pinned in the same list and by the same rules (`package-pins.ts`).
 */
import { IMAGES_PER_RUN_MAX, lockBytes, type ImagePin } from '../../../records/image-pin.ts';
import { mutant } from '../../lib/mutants.ts';
import type { CommandOf } from '../spec/commands.ts';
import { ok, type Applied, rejected } from '../spec/reply.ts';
import type { ModuleSpec } from '../spec/types.ts';
import { editRun } from '../state/mutate.ts';
import {
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type PinnedImage,
  type RunRecord,
} from '../state/state.ts';
import { LOCKS_PER_RUN_BYTES_MAX } from '../../../records/packages.ts';
import { isPackagePin } from './package-pins.ts';

/**
 * The error code of a result that asks the reducer to reuse an earlier result, which the leader
 * found once the module's images were known. The module has not started, and the code is not stored.
 */
export const REUSE_REQUESTED = 'REUSE_REQUESTED';

/** Whether a module or one of its services runs in a container. */
function usesImages({ container, serviceContainers = [] }: ModuleSpec): boolean {
  return container !== undefined || serviceContainers.length > 0;
}

/** Whether a node must resolve images or packages before the module's work is known. */
export function usesPins(spec: ModuleSpec): boolean {
  return spec.packages !== undefined || usesImages(spec);
}

/** Names what a module pins, for messages. */
export function pinnedKinds(spec: ModuleSpec): string[] {
  return [...(usesImages(spec) ? ['images'] : []), ...(spec.packages ? ['packages'] : [])];
}

export function isSameName(one: ImagePin, other: ImagePin): boolean {
  return one.name === other.name && one.arch === other.arch;
}

/** Returns the pin that executions of the run must use for this name and architecture. */
export function pinOf({ images }: RunRecord, image: ImagePin): PinnedImage | undefined {
  return images.find((pinned) => isSameName(pinned, image));
}

/** Returns the first of `images` for which the run has pinned a different image. */
export function otherThanPinned(run: RunRecord, images: readonly ImagePin[]): ImagePin | undefined {
  return images.find((image) => (pinOf(run, image) ?? image).id !== image.id);
}

/** Whether a merge has left the run with results from two different images of this name. */
export function isMixed({ images }: RunRecord, image: ImagePin): boolean {
  return images.some((other) => isSameName(other, image) && other.id !== image.id);
}

/** Returns the positions of the modules that may have results from either of two such images. */
export function mixedUsers(run: RunRecord): ReadonlySet<number> {
  const mixed = run.images.filter((image) => isMixed(run, image));
  return new Set(mixed.flatMap(({ users }) => [...users]));
}

/** Returns the images with which the module at a position in the spec has succeeded. */
export function imagesUsedBy({ images }: RunRecord, template: number): PinnedImage[] {
  return images.filter(({ users }) => users.has(template));
}

/** Returns the IDs of the images that unfinished runs have pinned. */
export function pinnedImages({ runs }: CellState): string[] {
  const ids = new Set<string>();
  for (const { phase, images } of runs.values())
    if (!isRunFinal(phase)) for (const image of images) if (!isPackagePin(image)) ids.add(image.id);
  return [...ids];
}

export function newPin(
  { name, arch, id, lock }: ImagePin,
  users: Iterable<number> = [],
): PinnedImage {
  return { name, arch, id, ...(lock !== undefined && { lock }), users: new Set(users) };
}

/** Pins the names that the run has not pinned yet. Applying the command again changes nothing. */
export function pin(state: CellState, command: CommandOf<'pin'>): Applied {
  const run = state.runs.get(command.run);
  if (run === undefined || isRunFinal(run.phase)) return { reply: ok, events: [] };
  for (const image of command.images) {
    const isSound = [image.name, image.arch, image.id, image.lock ?? ''].every((text) =>
      text.isWellFormed(),
    );
    if (!isSound || image.id === '' || pinOf(run, image) !== undefined) continue;
    if (run.images.length >= IMAGES_PER_RUN_MAX)
      return rejected('LIMIT_EXCEEDED', 'the run has too many images');
    if (lockBytes([...run.images, image]) > LOCKS_PER_RUN_BYTES_MAX)
      return rejected('LIMIT_EXCEEDED', 'the run has too many packages');
    editRun(state, run).images = [...run.images, newPin(image)];
  }
  return { reply: ok, events: [] };
}

/**
 * Records that the modules at the positions `users` have results from an image. If the run has
 * pinned a different image, the one that has results wins. If both have, both are kept.
 */
export function addUsers(
  state: CellState,
  run: RunRecord,
  image: ImagePin,
  users: Iterable<number>,
): void {
  const writable = editRun(state, run);
  const store = (images: readonly PinnedImage[]): void => {
    if (state.finished.has(run.number))
      state.finishedBytes += lockBytes(images) - lockBytes(run.images);
    writable.images = images;
  };
  const same = run.images.find((one) => isSameName(one, image) && one.id === image.id);
  if (same !== undefined) {
    for (const template of users) same.users.add(template);
    if (same.lock === undefined && image.lock !== undefined)
      store(run.images.map((one) => (one === same ? newPin(image, same.users) : one)));
    return;
  }
  const kept = run.images.filter((one) => !isSameName(one, image) || one.users.size > 0);
  store([...kept, newPin(image, users)]);
}

/** Records the images of a module's successful result. */
export function recordUse(
  state: CellState,
  { run, template }: ModuleRecord,
  images: readonly ImagePin[] = [],
): void {
  for (const image of images) addUsers(state, run, image, [template]);
}

/**
 * Returns an image of a successful execution that is not the run's. That happens only if the
 * execution began on the other side of a partition, or before a merge replaced an unused pin.
 */
export function foreignImage(
  state: CellState,
  { run }: ModuleRecord,
  images: readonly ImagePin[] = [],
): ImagePin | undefined {
  return mutant(state.hooks, 'foreign-image-accepted') ? undefined : otherThanPinned(run, images);
}

/** Gives a rerun the images of the results that it reuses. All other names are resolved anew. */
export function inheritedPins(before: RunRecord, reused: ReadonlySet<number>): PinnedImage[] {
  const pins: PinnedImage[] = [];
  for (const image of before.images) {
    const users = [...image.users].filter((template) => reused.has(template));
    if (users.length > 0 && !pins.some((other) => isSameName(other, image)))
      pins.push(newPin(image, users));
  }
  return pins;
}
