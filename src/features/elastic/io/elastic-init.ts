/** Builds a node's ports and settings for elastic capacity from its options. */
import { timezoneProblem } from '../../../core/schedule/cron.ts';
import { SkeinError } from '../../../errors.ts';
import { elasticDefaults, parseHours, type ElasticOptions } from '../../../options/elastic.ts';
import type { ElasticInit, IdleFacts, PowerSource } from '../../../ports/elastic.ts';
import type { BacklogFacts, Hours } from '../../../records/automation/elastic.ts';
import { hookCommand } from './hook-command.ts';
import { readPowerSource } from './power-source.ts';
import { wakeAddressOf } from './wake-on-lan.ts';

/**
 * @returns undefined if none of the options is set.
 * @throws SkeinError OPTION_INVALID if this host cannot honour one.
 */
export async function elasticInit(given: ElasticOptions): Promise<ElasticInit | undefined> {
  const options = { ...elasticDefaults, ...given };
  const { hours, notOnBattery, wakeOnLan, onBacklog, onIdle, scaleTimeoutMs } = options;
  if (!notOnBattery && hours + wakeOnLan + onBacklog + onIdle === '') return undefined;
  const source = notOnBattery ? await readPowerSource() : 'mains';
  if (typeof source !== 'string')
    throw new SkeinError(
      'OPTION_INVALID',
      `--not-on-battery cannot be honoured, because the power source is unknown: ${source.unknown}`,
      { option: 'not-on-battery', hint: 'Leave the option out on a host without a battery.' },
    );
  const read = (done: (now: PowerSource) => void): void => void readPowerSource().then(done);
  const runBacklog = hookCommand(onBacklog, scaleTimeoutMs, backlogVariables);
  const runIdle = hookCommand(onIdle, scaleTimeoutMs, idleVariables);
  return {
    cooldownMs: Math.round(options.scaleCooldownMs),
    ...(hours && { hours: localHours(hours) }),
    ...(notOnBattery && { readPowerSource: read }),
    ...(wakeOnLan && { wake: wakeAddressOf(wakeOnLan) }),
    ...(onBacklog && {
      onBacklog: { run: runBacklog, afterMs: Math.round(options.backlogAfterMs) },
    }),
    ...(onIdle && { onIdle: { run: runIdle, afterMs: options.idleAfterMs } }),
  };
}

function localHours(text: string): Hours {
  // The name is missing if TZ is misspelt or is a POSIX rule.
  const timezone = new Intl.DateTimeFormat().resolvedOptions().timeZone as string | undefined;
  if (timezone === undefined || timezoneProblem(timezone) !== undefined)
    throw new SkeinError('OPTION_INVALID', '--hours needs the local time zone, which is unknown', {
      option: 'hours',
      hint: 'Set TZ to a name such as Europe/Berlin.',
    });
  return { ...parseHours(text, '--hours'), timezone };
}

function backlogVariables({ modules, cpu, waitedSeconds }: BacklogFacts): Record<string, string> {
  return {
    SKEIN_BACKLOG_MODULES: String(modules),
    SKEIN_BACKLOG_CPU: String(Math.ceil(cpu)),
    SKEIN_BACKLOG_SECONDS: String(waitedSeconds),
  };
}

function idleVariables({ node, nodeId, idleSeconds }: IdleFacts): Record<string, string> {
  return { SKEIN_IDLE_NODE: node, SKEIN_IDLE_ID: nodeId, SKEIN_IDLE_SECONDS: String(idleSeconds) };
}
