/** Decides which options a pipeline may give its containers on a node that confines its modules. */
import { parseOptions } from '../../../core/lib/container-arguments.ts';
import { sizeText } from '../../../core/text/size.ts';
import { SkeinError } from '../../../errors.ts';
import type { Confinement } from '../../shared/confinement.ts';
import type { ContainerLimits } from './limits.ts';

const LONG_NAMES: Readonly<Record<string, string>> = {
  '-P': '--publish-all',
  '-c': '--cpu-shares',
  '-e': '--env',
  '-h': '--hostname',
  '-m': '--memory',
  '-p': '--publish',
  '-q': '--quiet',
  '-v': '--volume',
};

/** These options give a container no access to the node, whatever their value. */
const HARMLESS: ReadonlySet<string> = new Set(
  (
    '--add-host --cap-drop --cpu-shares --cpus --cpuset-cpus --dns --dns-option --dns-search ' +
    '--expose --health-cmd --health-interval --health-retries --health-start-period ' +
    '--health-timeout --hostname --memory --memory-swap --no-healthcheck --pids-limit --platform ' +
    '--quiet --read-only --shm-size --stop-signal --stop-timeout --tmpfs'
  ).split(' '),
);

const HARMLESS_VALUES: ReadonlyMap<string, RegExp> = new Map([
  // Without a value, the client would pass on a variable of the node.
  ['--env', /^[A-Za-z_]\w*=/],
  ['--ipc', /^(?:private|none)$/],
  // Other modes join another container, or make connections as the engine's user.
  ['--network', /^(?:host|bridge|none)$/],
  ['--security-opt', /^no-new-privileges(?:[:=]true)?$/],
  ['--ulimit', /^(?:nofile|stack)=/],
]);

/** These options would replace a limit, or move the container away from it. */
const REPLACES_LIMITS =
  /^--(?:cgroup-conf|cgroup-parent|cgroupns|cgroups|cpu-shares|oom-kill-disable|oom-score-adj)(?:=|$)/;
/** With these options, the container or its runtime could change a limit. */
const ESCAPES_LIMITS =
  /^--(?:(?:annotation|privileged|runtime|systemd)(?:=|$)|cap-add=.*(?:all|sys_admin)|security-opt=(?:unmask|systempaths|writable-cgroups))/i;

export interface AllowedOptions {
  /** Each is one word, so the engine cannot pair names and values differently than Skein did. */
  readonly options: readonly string[];
  /** The node's limits, or lower ones that the options ask for. */
  readonly limits: ContainerLimits | undefined;
}

/** @throws SkeinError MODULE_SPAWN if the node does not allow an option. */
export function allowOptions(
  words: readonly string[],
  { user, allowedOptions }: Pick<Confinement, 'user' | 'allowedOptions'>,
  nodeLimits: ContainerLimits | undefined,
): AllowedOptions {
  let limits = nodeLimits;
  const options: string[] = [];
  for (const { name: written, value } of parseOptions(words)) {
    const name = LONG_NAMES[written] ?? written;
    const option = value === undefined ? name : `${name}=${value}`;
    const lowered = limits && lowerLimits(nodeLimits!, name, value ?? '');
    if (lowered !== undefined) {
      limits = { ...limits!, ...lowered };
      continue;
    }
    if (limits !== undefined && REPLACES_LIMITS.test(option))
      throw refusal(name, 'this node sets the limits of a container from `requires`');
    const isHarmless = HARMLESS.has(name) || HARMLESS_VALUES.get(name)?.test(value ?? '') === true;
    const needsConsent =
      user === undefined ? limits !== undefined && ESCAPES_LIMITS.test(option) : !isHarmless;
    if (needsConsent && !allowedOptions.includes(name) && !allowedOptions.includes(option))
      throw refusal(
        option,
        `it could undo ${user === undefined ? '`--enforce-limits`' : '`--module-user`'}. To allow it, start the node with \`--allow-container-option ${option.replace(/^--/, '')}\``,
      );
    options.push(option);
  }
  return { options, limits };
}

/** Returns the limit that an option lowers, or undefined if it is another kind of option. */
function lowerLimits(
  { memory, processes }: ContainerLimits,
  name: string,
  value: string,
): Partial<ContainerLimits> | undefined {
  if (name === '--pids-limit') {
    if (/^[1-9]\d*$/.test(value) && Number(value) <= processes) return { processes: Number(value) };
    throw refusal(`${name}=${value}`, `this node allows at most ${processes} processes`);
  }
  if (name !== '--memory' && name !== '--memory-swap') return undefined;
  const bytes = bytesOf(value);
  // There is never any swap, so a limit on memory and swap together changes nothing.
  if (bytes > 0 && bytes <= memory) return name === '--memory' ? { memory: bytes } : {};
  throw refusal(
    `${name}=${value}`,
    `this node limits the module to ${sizeText(memory)} without swap. Raise \`requires.memory\` instead`,
  );
}

/** Parses a size as the engines do, in binary units. Returns NaN for any other text. */
function bytesOf(text: string): number {
  const [, amount, unit = ''] = /^(\d+(?:\.\d+)?) ?(?:([kmgt])i?)?b?$/i.exec(text) ?? [];
  const power = unit === '' ? 0 : 'kmgt'.indexOf(unit.toLowerCase()) + 1;
  return Math.floor(Number(amount) * 1024 ** power);
}

function refusal(option: string, why: string): SkeinError {
  return new SkeinError(
    'MODULE_SPAWN',
    `\`container\`: the option \`${option}\` is refused: ${why}`,
  );
}
