/**
 * Checks the image, options and volumes of a container. A pipeline's literal values are checked
 * when it is loaded, and the node checks them again once their expressions are evaluated.
 */

export interface ContainerOption {
  /** The long name if the option has a short one that Skein knows, such as `--user` for `-u`. */
  readonly name: string;
  readonly value: string | undefined;
}

export interface Volume {
  /** A path on the node, the name of a volume, or '' for a temporary volume. */
  readonly source: string;
  readonly target: string;
  readonly isReadOnly: boolean;
}

const LONG_NAMES: Readonly<Record<string, string>> = {
  '-a': '--attach',
  '-d': '--detach',
  '-i': '--interactive',
  '-l': '--label',
  '-t': '--tty',
  '-u': '--user',
  '-w': '--workdir',
  '--net': '--network',
};

/** The options that take no value. Any other is assumed to take one. */
const SWITCHES: ReadonlySet<string> = new Set(
  (
    '-P -q --detach --disable-content-trust --env-host --http-proxy --init --interactive ' +
    '--no-healthcheck --no-hosts --oom-kill-disable --privileged --publish-all --quiet ' +
    '--read-only --read-only-tmpfs --replace --rm --rmi --rootfs --sig-proxy --tty'
  ).split(' '),
);

const OUTLIVES = 'the container could outlive its module';
const SET_BY_SKEIN = 'Skein controls it';
const REFUSED: Readonly<Record<string, string>> = {
  '--detach': OUTLIVES,
  '--restart': OUTLIVES,
  '--pid': OUTLIVES,
  '--pod': OUTLIVES,
  '--pod-id-file': OUTLIVES,
  '--name': 'Skein names the container, in order to remove it',
  '--replace': SET_BY_SKEIN,
  '--attach': SET_BY_SKEIN,
  '--interactive': SET_BY_SKEIN,
  '--tty': 'modules have no terminal',
  '--rm': SET_BY_SKEIN,
  '--init': SET_BY_SKEIN,
  '--sig-proxy': SET_BY_SKEIN,
  '--pull': SET_BY_SKEIN,
  '--rootfs': 'it would replace the image',
  '--log-driver': 'the engine would keep a copy of the output in which secrets are not masked',
  '--entrypoint': 'write the command in `run`',
  '--gpus': 'use `requires: { gpu: COUNT }`, so that no two modules get the same device',
  '--workdir': 'use `working-directory`',
};

const isOpen = (word: string): boolean => word.includes('${{');

/** Pairs each option with its value. A word that belongs to no option gets the name ''. */
export function parseOptions(words: readonly string[]): ContainerOption[] {
  const options: ContainerOption[] = [];
  for (let at = 0; at < words.length; at++) {
    const word = words[at]!;
    const [, written, attached] =
      /^(--[^=]+)(?:=(.*))?$/s.exec(word) ?? /^(-[^-])(?:=?(.+))?$/s.exec(word) ?? [];
    if (written === undefined) {
      options.push({ name: '', value: word });
      continue;
    }
    const name = LONG_NAMES[written] ?? written;
    const isSwitch = SWITCHES.has(name);
    if (isSwitch && /^-\w\w/.test(word)) {
      // Short switches can be joined, as in `-Pd`.
      options.push(...Array.from(word.slice(1), (letter) => parseOptions([`-${letter}`])[0]!));
      continue;
    }
    // A word such as `--detach` is never taken for a value, in case this option is an unknown switch.
    const takesNext = attached === undefined && !isSwitch && !/^-\D/.test(words[at + 1] ?? '--');
    options.push({ name, value: takesNext ? words[++at] : attached });
  }
  return options;
}

/** Returns the value of the last option with this long name. */
export function optionValue(words: readonly string[], name: string): string | undefined {
  return parseOptions(words).findLast((option) => option.name === name)?.value;
}

/** Whether the value of `--user` names root. */
export function isRootUser(user: string): boolean {
  return /^(?:root|0)(?::|$)/.test(user);
}

/**
 * Returns why the options cannot be used, or '' if they can.
 * @param sharesFiles Whether the container works in the execution's directory.
 */
export function optionsFault(words: readonly string[], sharesFiles: boolean): string {
  for (const { name, value } of parseOptions(words)) {
    if (Object.hasOwn(REFUSED, name)) return `cannot contain \`${name}\`: ${REFUSED[name]}`;
    if (value === undefined && !SWITCHES.has(name) && !isOpen(name))
      return `has no value for \`${name}\`; write \`${name}=VALUE\``;
    if (value === undefined || isOpen(value)) continue;
    if (name === '') return `contains \`${value}\`, which is not an option`;
    if (name === '--label' && value.startsWith('skein.'))
      return 'cannot set a label that starts with `skein.`';
    if (name === '--user' && sharesFiles && !isRootUser(value))
      return `cannot contain \`--user ${value}\`: only the node's user, which is the default, and root can use the working directory`;
  }
  return '';
}

const IMAGE =
  /^(?:[\w.-]+(?::\d+)?\/)?[a-z0-9][a-z0-9._/-]*(?::\w[\w.-]{0,127})?(?:@sha256:[0-9a-f]{64})?$/;

/** Returns why the text is not the name of an image, or '' if it is one. */
export function imageFault(image: string): string {
  if (isOpen(image) || (IMAGE.test(image) && !image.startsWith('-'))) return '';
  return image === '' ? 'is empty' : 'is not a valid image name';
}

/** Parses `SOURCE:TARGET[:ro]` or `TARGET`. Returns undefined for any other text. */
export function parseVolume(text: string): Volume | undefined {
  const [, source = '', target, mode] =
    /^(?:(\/[^:]*|\.(?:\/[^:]*)?|[A-Za-z0-9][\w.-]*):)?(\/[^:]+)(?::(r[ow]))?$/.exec(text) ?? [];
  if (target === undefined || /\p{Cc}/u.test(text)) return undefined;
  if (source.startsWith('.') && source.split('/').includes('..')) return undefined;
  return { source, target, isReadOnly: mode === 'ro' };
}

/** Returns why the text is not a volume, or '' if it is one. */
export function volumeFault(text: string): string {
  return isOpen(text) || parseVolume(text) !== undefined
    ? ''
    : 'must be SOURCE:/TARGET or SOURCE:/TARGET:ro, where SOURCE is /PATH on the node, ./PATH in the working directory, or the name of a volume';
}
