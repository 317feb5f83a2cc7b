/** Declares a module's conda packages. The node evaluates the `${{ … }}` in them. */
import { struct, text, values, type Infer } from './shape.ts';

/** The packages that one module may list. @limit pipeline */
export const PACKAGES_MAX = 1000;
/** The channels that one module may list. @limit pipeline */
export const CHANNELS_MAX = 16;
/** The length of a package specification or a channel. */
export const PACKAGE_TEXT_LENGTH_MAX = 512;
/** Size of the list of builds that a module's `packages` resolve to. @limit pipeline */
export const LOCK_BYTES_MAX = 192 * 1024;
/** Size of all different lists of builds in one run. @limit pipeline */
export const LOCKS_PER_RUN_BYTES_MAX = 4 * 1024 * 1024;

const entry = text(PACKAGE_TEXT_LENGTH_MAX, 1);

export const packages = struct({
  specs: values(entry, PACKAGES_MAX),
  channels: values(entry, CHANNELS_MAX),
});

export type PackagesSpec = Infer<typeof packages>;

/** Matches `CHANNEL::NAME VERSION[ATTRIBUTES]`, of which only the name is required. */
const SPEC =
  /^(?:\w[\w./-]*::)?(\w[\w.+-]*)(?:(?: *[=<>!~]| +(?=[\d*]))[\w.*+!=<>~,| ]*[\w*])?(?:\[[\w.*+!=<>~,| '"]+\])?$/;
/** Matches the name of a file. `ruamel.yaml` is a widely used package. */
const FILE = /(?<!\bruamel)\.(?:ya?ml|txt|lock|json|conda|tar\.bz2)$/;

/** Returns the name of the package in a valid specification. */
export function packageNameOf(spec: string): string | undefined {
  return SPEC.exec(spec)?.[1]?.toLowerCase();
}

/** Returns why the text is not a package specification, or '' if it is one. */
export function specFault(spec: string): string {
  if (spec.length > PACKAGE_TEXT_LENGTH_MAX)
    return `has more than ${PACKAGE_TEXT_LENGTH_MAX} characters`;
  if (FILE.test(spec)) return 'is a file, not a package';
  return SPEC.test(spec) ? '' : 'is not a package such as ffmpeg, python=3.12 or numpy>=2,<3';
}

/** Returns why the text is not a channel, or '' if it is one. */
export function channelFault(channel: string): string {
  if (/^https?:.*(?:[@?]|\/t\/)/i.test(channel))
    return 'has credentials, which would be stored with the run; use `micromamba auth login` on the nodes';
  return channel.length <= PACKAGE_TEXT_LENGTH_MAX && /^[\w/][\w.:/%+~-]*$/.test(channel)
    ? ''
    : 'is not a name, a URL or an absolute path';
}
