/** Translates the image of a job into a module's `container`. */
import { hasOutsidePath, isPortableScript } from './portable-script.ts';
import type { YamlValue } from './yaml-access.ts';

/** Docker Hub's images that hold little more than a shell and the POSIX utilities. */
const BASE_IMAGE =
  /^(?:docker\.io\/)?(?:library\/)?(?:alpine|busybox|debian|ubuntu)(?::[\w.-]+)?(?:@sha256:\w+)?$/;

export function isBaseImage(image: string): boolean {
  return BASE_IMAGE.test(image);
}

/**
 * Whether shell scripts need their image. They do not if it is a bare base image, and they use only
 * shell builtins, basic POSIX utilities and relative paths.
 * @param values The values of the scripts' variables, which may be absolute paths too.
 */
export function needsImage(
  image: string,
  scripts: readonly string[],
  values: readonly string[] = [],
): boolean {
  return !isBaseImage(image) || !scripts.every(isPortableScript) || values.some(hasOutsidePath);
}

/** Returns the two texts of the note, for information, on an image that is not needed. */
export function unneededImageNote(image: string): [what: string, instead: string] {
  return [
    `the image ${image} is not used, because the script needs only a POSIX shell`,
    "add 'container' to the module to run it in the image",
  ];
}

/**
 * Returns the `container` of a module. It runs as root, as in the original, unless `options` names
 * a user.
 * @param options Further options for the engine, as text that is split into words.
 */
export function containerOf(
  image: string,
  options = '',
  volumes: readonly string[] = [],
): YamlValue {
  const hasUser = /(?:^|\s)(?:--user[\s=]|-u)/.test(options);
  return {
    image,
    options: hasUser ? options : `--user root ${options}`.trim(),
    ...(volumes.length === 0 ? {} : { volumes }),
  };
}

/** Converts a container name into a valid service name. */
export function serviceName(name: string): string {
  return name.replaceAll(/[^\w.-]+/g, '-').replaceAll(/^[-.]+|-+$/g, '') || 'service';
}
