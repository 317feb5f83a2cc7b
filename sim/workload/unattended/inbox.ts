/**
 * A watched directory. `src/features/triggers/io/watch` needs a real file system, so this sends the same queries and
 * requests in its place.
 */
import { encodeStoredRun } from '../../../src/core/cell/occasions/stored-run.ts';
import { selects } from '../../../src/features/triggers/core/watchers.ts';
import { Hasher } from '../../../src/core/lib/hash.ts';
import type { Occasion } from '../../checkers/automation/silence.ts';
import type { Cluster } from '../../cluster.ts';
import type { SimNode } from '../../sim-node.ts';
import { fire, runOf, type Job, type Trigger } from './jobs.ts';

export const POLL_MS = 5000;
const PLACE = '00000000';

interface WaitingFile {
  readonly occasion: Occasion;
  readonly digest: string;
  readonly job: Job;
}

export class Inbox {
  /** Whether the directory is unreadable, as after a failed mount. */
  isBroken = false;
  readonly #cluster: Cluster;
  readonly #trigger: Trigger;
  #waiting: WaitingFile[] = [];

  constructor(cluster: Cluster, trigger: Trigger) {
    this.#cluster = cluster;
    this.#trigger = trigger;
  }

  write(job: Job): void {
    const { name, occasions } = this.#trigger;
    const path = `file-${occasions.length + 1}`;
    const digest = new Hasher().text(path).hex().slice(0, 16);
    const at = this.#cluster.kernel.now;
    const occasion = { id: `${path}#${digest}`, work: path, at, isOwed: true };
    occasions.push(occasion);
    this.#waiting.push({ occasion, digest, job });
    this.#cluster.line('world', `${path} (${job}) appears for ${name}`);
  }

  /** Lets a node that has just started watch, whenever the cluster asks it to. */
  attach(node: SimNode): void {
    const { process, runtime } = node.incarnation!;
    const poll = (): void => {
      process.setTimer(POLL_MS, poll);
      runtime.read('watchedTriggers', node.id, true, (_error, triggers) => {
        const watched = triggers?.find(({ id }) => id === this.#trigger.id);
        if (watched && selects(watched.files, node.id, runtime.context.init.capabilities))
          this.#scan(node, watched.problem);
      });
    };
    process.run(poll);
  }

  #scan(node: SimNode, recorded: string): void {
    const { name, id: row } = this.#trigger;
    const problem = this.isBroken ? 'cannot read /inbox' : '';
    if (problem !== recorded)
      node.runtime!.write({ type: 'watcher', name, row, node: node.id, problem }, () => undefined);
    if (this.isBroken || this.#waiting.length === 0) return;
    const query = { trigger: row, digests: this.#waiting.map(({ digest }) => digest) };
    node.runtime!.read('fileAdmission', query, true, (_error, admission) => {
      if (admission === undefined) return;
      this.#waiting = this.#waiting.filter(({ digest }) => !admission.seen.includes(digest));
      this.#start(node, this.#waiting.slice(0, admission.capacity));
    });
  }

  #start(node: SimNode, [file, ...rest]: readonly WaitingFile[]): void {
    if (file === undefined) return;
    const { occasion, digest, job } = file;
    const spec = encodeStoredRun(runOf(this.#trigger.name, job, occasion.id));
    const more = { spec, file: { digest, place: PLACE } };
    fire(this.#cluster, node, this.#trigger, occasion, more, (reply) => {
      if (reply?.type === 'run') this.#start(node, rest);
    });
  }
}
