/** The part of `skein up` that asks for an invitation, and moves the node to the inviting cluster. */
import { usageError } from '../../errors.ts';
import { isRehearsalDir } from '../../io/backup/rehearsal.ts';
import type { JoinRequest } from '../../io/key/join-request.ts';
import { programName } from '../../io/program-name.ts';
import type { FlagValues, NodeOptions } from '../../options.ts';
import { configPath } from '../../options/config-file.ts';
import type { Note, Observer } from '../../ports/observer.ts';
import type { RunningNode } from '../../start/running-node.ts';
import { decodeInvitation } from '../commands/setup/invitation.ts';
import { printError } from '../errors.ts';
import type { CliIo } from '../io.ts';
import { hasJoined, OWN_INVITATION_ADVICE } from './membership.ts';
import { configFlag, optionsToJoin, refuseToLeaveOthers } from './node-switch.ts';
import { isInForeground, readTypedLines } from './typed-lines.ts';

const POLL_MS = 500;
/** How long a node that mDNS found is passed over, so that a `--bootstrap` address can answer. */
const BOOTSTRAP_WAIT_MS = 15_000;

/** The events that would repeat the request for an invitation, or push it up the screen. */
const DISTRACTIONS: ReadonlySet<string> = new Set([
  'key-mismatch',
  'cell-founded',
  'leader-elected',
]);

type Progress = 'again' | 'done';

interface JoinerInit {
  readonly io: CliIo;
  readonly flags: FlagValues;
  readonly options: NodeOptions;
  readonly observer: Observer;
  /** Drains the node and starts it again. It throws if the node is already shutting down. */
  readonly restart: () => void;
}

export class Joiner implements Observer {
  /** The options for the node's next start. */
  options: NodeOptions;
  readonly #init: JoinerInit;
  #node: RunningNode | undefined;
  /** The cluster that the node is joining. */
  #target: JoinRequest | undefined;
  #hasAsked = false;
  /** Whether a `--bootstrap` address may yet turn out to need the invitation. */
  #awaitsBootstrap: boolean;

  constructor(init: JoinerInit) {
    this.#init = init;
    this.options = init.options;
    this.#awaitsBootstrap = init.options.bootstrap.length > 0;
  }

  /** Follows a node that has started, until the returned function is called. */
  watch(node: RunningNode): () => void {
    this.#node = node;
    const target = this.#target;
    if (target === undefined) void this.#askForInvitation(node);
    else this.#poll(node, () => this.#reportArrival(node, target));
    const timer = setTimeout(() => this.#stopAwaitingBootstrap(), BOOTSTRAP_WAIT_MS).unref();
    return () => {
      clearTimeout(timer);
      this.#node = undefined;
    };
  }

  notify({ event }: Note): void {
    if (event === 'key-mismatch' && this.#node) void this.#askForInvitation(this.#node);
    if (event === 'bootstrap-unreachable' || event === 'bootstrap-unresolved')
      this.#stopAwaitingBootstrap();
  }

  /** Whether the node has asked for an invitation and is still alone, or may be about to ask. */
  get expectsInvitation(): boolean {
    if (this.#node === undefined) return false;
    return (this.#hasAsked || this.#awaitsBootstrap) && this.#isAlone(this.#node);
  }

  /** Whether a log for people should omit this note, in favour of the request for an invitation. */
  replaces({ event }: Note): boolean {
    if (!DISTRACTIONS.has(event)) return false;
    if (this.#node === undefined) return event === 'key-mismatch' && this.#target === undefined;
    return (this.#hasAsked || event === 'key-mismatch') && this.#isAlone(this.#node);
  }

  /** @throws SkeinError OPTION_INVALID if the node cannot join. It then continues unchanged. */
  request(request: JoinRequest): void {
    const { io, flags, observer, restart } = this.#init;
    const node = this.#node;
    if (node === undefined)
      throw usageError('The node is still starting', `Run \`${programName()} join\` again.`);
    if (isRehearsalDir(node.dataDir))
      throw usageError('The node rehearses a restore', 'Start a node with another --data-dir.');
    const options = optionsToJoin(request, this.options, { flags, env: io.env });
    refuseToLeaveOthers(request, node);
    restart();
    this.options = options;
    this.#target = request;
    observer.notify({
      level: 'info',
      event: 'cluster-joining',
      message: `restarting to join the cluster "${request.clusterName}"; running modules will finish or be requeued first`,
    });
  }

  #stopAwaitingBootstrap(): void {
    this.#awaitsBootstrap = false;
    if (this.#node) void this.#askForInvitation(this.#node);
  }

  async #askForInvitation(node: RunningNode): Promise<void> {
    if (this.#hasAsked || !this.#isAlone(node)) return;
    const { neighbours = [] } = node.api.status();
    const neighbour =
      neighbours.find(({ source }) => source === 'bootstrap') ??
      neighbours.find(({ source }) => source === 'discovered');
    if (neighbour === undefined) return;
    if (neighbour.source === 'discovered' && this.#awaitsBootstrap) return;
    this.#hasAsked = true;
    const { io, observer } = this.#init;
    const { address, source } = neighbour;
    const invite = `\`${programName()} invite\``;
    const canPaste = io.stdout.isTTY && (await isInForeground());
    const howToJoin = canPaste
      ? `${invite} on that host, paste the line that it prints here, and press Enter`
      : `${invite} on that host, and run the line that it prints on this one`;
    // Both nodes of a pair discover each other, and neither knows which one is the newcomer.
    const sentences =
      source === 'discovered'
        ? [
            `A node at ${address} has another cluster key.`,
            `To add it to this cluster, run ${invite} here, and run the line that it prints there.`,
            `To join its cluster instead, run ${howToJoin}.`,
          ]
        : [
            `Found a cluster at ${address}, but this node needs an invitation to join it.`,
            `Run ${howToJoin}.`,
            'Until then, this node works alone.',
          ];
    const message = sentences.join(' ');
    observer.notify({ level: 'warn', event: 'invitation-needed', message, data: { address } });
    if (io.stdout.isTTY) this.#poll(node, () => this.#acceptPastedLine(node));
  }

  #isAlone(node: RunningNode): boolean {
    return this.#target === undefined && node.api.status().nodes <= 1;
  }

  async #acceptPastedLine(node: RunningNode): Promise<Progress> {
    if (!this.#isAlone(node)) return 'done';
    const text = await readTypedLines();
    if (text.trim() === '') return 'again';
    const { io, flags, options } = this.#init;
    try {
      const invitation = decodeInvitation(text);
      const { saveInvitation } = await import('./save-invitation.ts');
      const request = await saveInvitation(io, invitation, {
        path: configPath(io.env, configFlag(flags)),
        keyFile: options.keyFile,
        dataDir: options.dataDir,
        ownIds: [node.nodeId],
        mdns: options.mdns,
      });
      if (request.inviters.includes(node.nodeId))
        throw usageError("This is the node's own invitation", OWN_INVITATION_ADVICE);
      this.request(request);
    } catch (error) {
      printError(io, error);
    }
    return 'again';
  }

  #reportArrival({ api, name }: RunningNode, target: JoinRequest): Progress {
    if (!hasJoined(api.status(), api.nodes(), target.inviters)) return 'again';
    this.#init.observer.notify({
      level: 'info',
      event: 'cluster-joined',
      message: `${name} has joined the cluster "${target.clusterName}"`,
    });
    return 'done';
  }

  /** Repeats a step until it is done or the node has stopped. */
  #poll(node: RunningNode, step: () => Progress | Promise<Progress>): void {
    const run = async (): Promise<void> => {
      if (this.#node === node && (await step()) === 'again') this.#poll(node, step);
    };
    setTimeout(() => void run(), POLL_MS).unref();
  }
}
