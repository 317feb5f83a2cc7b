/** `skein up`, the default command: starts a node and waits until it stops. */
import type { RunningNode, StopMode } from '../../start/running-node.ts';
import { isSkeinError, usageError } from '../../errors.ts';
import { eventCounts, tee } from '../../io/metrics/observers.ts';
import { logObserver } from '../../io/metrics/log-observer.ts';
import { notifyReady } from '../service/notify.ts';
import {
  resolveOptions,
  suspectVariables,
  type FlagValues,
  type NodeOptions,
} from '../../options.ts';
import { loadConfig } from '../../options/config-file.ts';
import { definitions, type OptionDefinition } from '../../options/definitions.ts';
import { SIGNAL_SPREAD_MS } from '../../core/cell/spec/limits.ts';
import type { Note, Observer } from '../../ports/observer.ts';
import { VERSION } from '../../version.ts';
import { printError } from '../errors.ts';
import { exitCodes, type ExitCode } from '../exit-codes.ts';
import { painter } from '../output/format.ts';
import { hasColour, line, type CliIo, type StopSignal } from '../io.ts';
import { Joiner } from '../join/joiner.ts';
import { configFlag } from '../join/node-switch.ts';
import { startBlock, startData } from '../output/banner.ts';
import { logFaultTolerance } from '../output/fault-tolerance-notice.ts';
import { collect } from '../options.ts';
import { defineCommand, type Session } from '../command.ts';
import type { OptionRow } from '../flags.ts';
import { unusedWarningSignals, type WarningSignal } from '../../process/warning-signals.ts';

export const upCommand = defineCommand({
  usage: 'up',
  summary: 'Start a node (the default command)',
  details: [
    'The node joins the nodes that share its cluster key and name, or starts a new cluster. On a terminal, it prints a login link for the web UI and the command that adds another node. Otherwise it logs one JSON object per line, which never contains a key or token.',
    'A node that is alone and finds a cluster with another key says how to join it. Paste the line from `skein invite` into its terminal, or run that line in another one.',
    'Ctrl-C or SIGTERM drains the node: its modules finish or are requeued, and it leaves the cluster. A second Ctrl-C or SIGTERM stops it immediately. SIGUSR1 and SIGUSR2, with which batch systems warn a job, also drain it.',
    'Each option can also be set in the environment, for example `SKEIN_DATA_DIR` for `--data-dir`. The variable for `--fence` is `SKEIN_FENCE_COMMAND`. To save an option in the configuration file, use `skein config set`.',
  ],
  sections: [
    {
      heading: 'Environment variables for secrets',
      rows: definitions.filter(({ flag }) => flag === '').map(({ env, meaning }) => [env, meaning]),
    },
  ],
  reference: 'src/cli/commands/up.md',
  examples: [
    ['Start a node with 4 slots and a label', 'skein up --name anser --slots 4 --label gpu'],
    [
      'Join a cluster through one of its nodes',
      'skein up --key-file cluster.key --bootstrap 192.168.1.5:9000',
    ],
  ],
  options: {
    ...Object.fromEntries(definitions.filter(({ flag }) => flag !== '').map(optionOf)),
    '--first-node': {
      help: "Exit if this host's first default data directory is in use, instead of taking the next",
      group: 'Storage options',
    },
  },
  async run(session) {
    try {
      return await up(session, flagValues(session.flags), session.flags.firstNode === true);
    } catch (error) {
      // A service sets this. It is no option, because an older version must run the same service.
      const code = session.io.env['SKEIN_CLONE_EXIT_CODE'] ?? '';
      if (!/^\d{1,2}$/.test(code) || !isSkeinError(error, 'NODE_CLONED')) throw error;
      printError(session.io, error, 'up');
      return Number(code) as ExitCode;
    }
  },
});

function optionOf(definition: OptionDefinition): [string, OptionRow] {
  const { flag, value, repeatable, group, meaning, fallback } = definition;
  const notes = [
    ...(repeatable === true ? ['repeatable'] : []),
    ...(value === undefined || fallback === 'none' ? [] : [`default: ${fallback}`]),
  ];
  const syntax = `--${flag}${value === undefined ? '' : ` <${value.toLowerCase()}>`}`;
  const help = `${meaning.replace(/\.$/, '')}${notes.length === 0 ? '' : ` (${notes.join('; ')})`}`;
  return [syntax, { help, group: `${group} options`, ...(repeatable && { parse: collect }) }];
}

/**
 * Maps commander's camel-case option names back to flag names. `--no-mdns` arrives as `mdns:
 * false`.
 */
function flagValues(values: Readonly<Record<string, unknown>>): FlagValues {
  const found = definitions.flatMap(({ flag }) => {
    if (flag === '') return [];
    const isNegated = flag.startsWith('no-');
    const value = values[camel(isNegated ? flag.slice('no-'.length) : flag)];
    if (isNegated) return value === false ? [[flag, true] as const] : [];
    return value === undefined || value === false ? [] : [[flag, value] as const];
  });
  return Object.fromEntries(found) as FlagValues;
}

function camel(flag: string): string {
  return flag.replaceAll(/-([a-z])/g, (_all, letter: string) => letter.toUpperCase());
}

async function up(
  { io, startNode }: Session<unknown>,
  flags: FlagValues,
  isFirstNode: boolean,
): Promise<ExitCode> {
  const file = loadConfig(io.env, configFlag(flags));
  const options = resolveOptions(flags, io.env, file);
  const isPretty =
    options.logFormat === 'pretty' || (options.logFormat === 'auto' && io.stdout.isTTY);
  let { name } = options;
  const counts = eventCounts();
  const log = nodeObserver(io, options, isPretty, () => name);
  const observer: Observer = tee(counts, {
    notify: (note) =>
      log.notify(isPretty && joiner.replaces(note) ? { ...note, level: 'debug' } : note),
  });
  const stopper = new Stopper(observer, io.ignoresHangup);
  const joiner = new Joiner({ io, flags, options, observer, restart: () => stopper.restart() });
  for (const message of suspectVariables(io.env))
    observer.notify({ level: 'warn', event: 'option-suspect', message });
  const offs = (['SIGINT', 'SIGTERM', 'SIGHUP', ...unusedWarningSignals()] as const).map((signal) =>
    io.onSignal(signal, () => stopper.signal(signal)),
  );
  try {
    const start = await startNode();
    // After a restart, the node must not take another of the default data directories.
    let { dataDir } = options;
    for (let isFirstStart = true; ; isFirstStart = false) {
      const node = await start(
        { ...joiner.options, dataDir },
        {
          observer: tee(observer, joiner, stopper),
          isFirstNode,
          onStopRequest: (mode) => stopper.request(mode),
          onJoinRequest: (request) => joiner.request(request),
        },
      );
      ({ name, dataDir } = node);
      stopper.started(node);
      const paint = painter(hasColour(io, io.stdout));
      if (isPretty) line(io.stdout, startBlock(node, options, VERSION, paint, io.stdout.isTTY));
      observer.notify({
        // In pretty mode the banner is shown instead, so this event (with the peer ID and all
        // addresses) is logged only at debug level.
        level: isPretty ? 'debug' : 'info',
        event: 'node-started',
        message: `${node.name} has started`,
        data: startData(node, VERSION),
      });
      if (isFirstStart) reportReady(io, options, observer);
      const isPremature = (): boolean => isPretty && joiner.expectsInvitation;
      const watches = [logFaultTolerance(node.api, observer, isPremature), joiner.watch(node)];
      const { code, error } = await node.exited;
      for (const stopWatching of watches) stopWatching();
      if (error !== undefined) throw error;
      if (stopper.exited() === 'restart') continue;
      observer.notify({
        level: 'info',
        event: 'node-stopped',
        message: `${name} has stopped`,
        ...(isPretty ? {} : { data: { noted: Object.fromEntries(counts.counts()) } }),
      });
      return code as ExitCode;
    }
  } finally {
    for (const off of offs) off();
  }
}

function reportReady(io: CliIo, options: NodeOptions, observer: Observer): void {
  notifyReady(io.env, options.moduleUser !== undefined).catch((error: Error) =>
    observer.notify({
      level: 'error',
      event: 'notify-failed',
      message: `Could not report to systemd that the node has started: ${error.message}`,
    }),
  );
}

function nodeObserver(
  io: CliIo,
  options: NodeOptions,
  isPretty: boolean,
  name: () => string,
): Observer {
  const secrets = [options.key, options.httpToken].filter((secret) => secret !== '');
  const bindings = (): Record<string, string> => (name() === '' ? {} : { node: name() });
  return logObserver({
    level: options.logLevel,
    format: isPretty ? 'pretty' : 'json',
    output: io.stdout,
    colour: hasColour(io, io.stdout),
    isTerminal: io.stdout.isTTY,
    bindings,
    secrets,
    now: io.now,
  });
}

/** A SIGTERM this soon after the modules were signalled belongs to the same stop. */
const REPEATED_SIGNAL_MS = 10_000;

/**
 * Stops the node on signals: the first one drains it and the second stops it immediately. During
 * startup, the second signal exits the process. Only SIGINT and SIGTERM count as the second signal,
 * because closing a terminal can send SIGHUP several times, and SIGUSR1 and SIGUSR2 are warnings.
 * Nor does SIGTERM count if the modules were signalled too, because a batch system may repeat it
 * while they save their checkpoints.
 */
class Stopper implements Observer {
  readonly #observer: Observer;
  readonly #ignoresHangup: boolean;
  #node: RunningNode | undefined;
  #signals = 0;
  #restarts = false;
  #modulesInterruptedAt = Number.NEGATIVE_INFINITY;

  constructor(observer: Observer, ignoresHangup: boolean) {
    this.#observer = observer;
    this.#ignoresHangup = ignoresHangup;
  }

  started(node: RunningNode): void {
    this.#node = node;
    if (this.#signals > 0) this.#stop(node, this.#signals > 1 ? 'now' : 'drain');
  }

  /** Drains the node so that it starts again. A signal or a stop request cancels that start. */
  restart(): void {
    if (this.#signals > 0)
      throw usageError('The node is stopping', 'It joins when you start it again.');
    this.#restarts = true;
    if (this.#node !== undefined) this.#stop(this.#node, 'drain');
  }

  /** Records that the node has stopped, and returns what the process does next. */
  exited(): 'restart' | 'exit' {
    const restarts = this.#restarts && this.#signals === 0;
    this.#restarts = false;
    this.#node = undefined;
    return restarts ? 'restart' : 'exit';
  }

  notify({ event }: Note): void {
    if (event === 'modules-interrupted') this.#modulesInterruptedAt = performance.now();
  }

  signal(name: StopSignal | WarningSignal): void {
    const node = this.#node;
    if (name !== 'SIGTERM' || this.#signals === 0 || node === undefined) return this.#count(name);
    // The supervisor may have yet to receive its own signal, and to report it.
    setTimeout(() => {
      const isRepeat = performance.now() - this.#modulesInterruptedAt < REPEATED_SIGNAL_MS;
      if (this.#node === node && !isRepeat) this.#count(name);
    }, 2 * SIGNAL_SPREAD_MS);
  }

  #count(name: StopSignal | WarningSignal): void {
    if (name === 'SIGHUP' && this.#ignoresHangup) return;
    if (this.#signals > 0 && name !== 'SIGINT' && name !== 'SIGTERM') return;
    this.#signals++;
    const mode: StopMode = this.#signals > 1 ? 'now' : 'drain';
    const message =
      mode === 'drain'
        ? `${name === 'SIGHUP' ? 'SIGHUP, as from a closed terminal' : name}: draining; running modules will finish or be requeued, then the node stops. Press Ctrl-C or send SIGTERM to stop immediately`
        : `${name} again: stopping immediately`;
    this.#observer.notify({
      level: 'info',
      event: mode === 'drain' ? 'node-draining' : 'node-leaving',
      message,
    });
    if (this.#node !== undefined) this.#stop(this.#node, mode);
    else if (mode === 'now') process.exit(exitCodes.interrupted);
  }

  /** Handles `skein stop`. Unlike a second signal, a repeated request does not speed up the drain. */
  request(mode: StopMode): void {
    this.#signals = Math.max(this.#signals, mode === 'now' ? 2 : 1);
    this.#observer.notify({
      level: 'info',
      event: mode === 'drain' ? 'node-draining' : 'node-leaving',
      message: `A stop was requested: ${mode === 'drain' ? 'draining' : 'stopping immediately'}`,
    });
    if (this.#node !== undefined) this.#stop(this.#node, mode);
  }

  #stop(node: RunningNode, mode: StopMode): void {
    node.stop(mode).catch((err: unknown) =>
      this.#observer.notify({
        level: 'error',
        event: 'stop-failed',
        message: 'The node could not shut down cleanly',
        data: { err },
      }),
    );
  }
}
