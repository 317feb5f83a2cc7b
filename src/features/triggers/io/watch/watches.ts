/**
 * Keeps one watch for each file trigger that selects this node. It has no timer of its own: the
 * leader's keepalive replies say when the file triggers have changed.
 */
import { posix } from 'node:path';
import { filesOfParam } from '../../../../core/cell/spec/files/files.ts';
import { isSharePath } from '../../../../core/cell/spec/shares/share-path.ts';
import { clip } from '../../../../core/cell/state/mutate.ts';
import { selects } from '../../core/watchers.ts';
import type { ModuleUser } from '../../../../executor/shared/confinement.ts';
import { WATCH_PROBLEM_LENGTH_MAX } from '../../../../records/automation/files.ts';
import { TRIGGER_TIME_MAX } from '../../../../records/automation/trigger-limits.ts';
import type { Json } from '../../../../records/json.ts';
import type { TriggerApi, TriggerView } from '../../../../runtime/api.ts';
import { ClusterClient, STRONG } from '../../../../runtime/client/cluster-client.ts';
import type { NodeRuntime } from '../../../../runtime/node-runtime.ts';
import type { WatchedTrigger } from '../../runtime/watch-queries.ts';
import { recompile } from '../recompile.ts';
import type { NodeBlobs } from '../../../../io/blobs/node-blobs.ts';
import type { LocalShares } from '../../../shares/io/local-shares.ts';
import { DirectoryWatch } from './directory-watch.ts';
import { KnownVersions, pruneVersions, type ShareVersion } from './known-versions.ts';
import { ScannerLink, type OpenDirectory } from './scanner-link.ts';
import type { SettledFile } from './scanner.ts';
import { ShareDirectory } from './share-directory.ts';

/** Starts the run of a file, with `value` as its parameter. */
type Fire = (
  file: SettledFile,
  value: Json,
  confirm?: (version: ShareVersion) => Promise<void>,
) => Promise<boolean>;

interface Entry {
  /** The trigger as the cluster last described it. */
  trigger: WatchedTrigger;
  readonly watch: DirectoryWatch;
  /** The watch's current problem; undefined until it has finished its first scan. */
  problem?: string;
  isReporting?: boolean;
}

export class Watches {
  readonly #runtime: NodeRuntime;
  readonly #client: ClusterClient;
  readonly #triggers: TriggerApi;
  readonly #blobs: NodeBlobs;
  readonly #shares: LocalShares;
  readonly #directory: string;
  readonly #link: ScannerLink;
  readonly #entries = new Map<string, Entry>();
  /** The revision that the watches correspond to. */
  #revision = '';
  #state: 'idle' | 'updating' | 'stopped' = 'idle';

  /**
   * @param directory Where the node keeps the versions of seen files.
   * @param user The module user, if there is one.
   */
  constructor(
    runtime: NodeRuntime,
    triggers: TriggerApi,
    blobs: NodeBlobs,
    shares: LocalShares,
    directory: string,
    user?: ModuleUser,
  ) {
    this.#link = new ScannerLink(user);
    this.#directory = directory;
    this.#runtime = runtime;
    this.#client = new ClusterClient(runtime);
    this.#triggers = triggers;
    this.#blobs = blobs;
    this.#shares = shares;
  }

  /** Follows the `watchRevision` of a keepalive reply. After a failure, the next reply retries. */
  follow(revision: string): void {
    const { self, init } = this.#runtime.context;
    // Watching reads the node's files. Users may do that only where they can also run commands.
    if (revision === this.#revision || this.#state !== 'idle' || init.capabilities.slots === 0)
      return;
    this.#state = 'updating';
    this.#runtime.read('watchedTriggers', self, true, (error, value) => {
      if (this.#state === 'stopped') return;
      this.#state = 'idle';
      // Without a revision there are no file triggers, so a failed query loses nothing.
      if (error !== undefined && revision !== '') return;
      this.#revision = revision;
      const all = value ?? [];
      const ids = all.map(({ id }) => id);
      // A drained node gets an empty list, although the triggers still exist.
      if (ids.length > 0) void pruneVersions(this.#directory, ids);
      this.#update(all.filter(({ files }) => selects(files, self, init.capabilities)));
    });
  }

  stop(): void {
    this.#state = 'stopped';
    this.#update([]);
  }

  #update(triggers: readonly WatchedTrigger[]): void {
    for (const [id, { trigger, watch }] of this.#entries) {
      const current = triggers.find((one) => one.id === id);
      if (JSON.stringify(current?.files) === JSON.stringify(trigger.files)) continue;
      watch.stop();
      this.#entries.delete(id);
    }
    for (const trigger of triggers) {
      const entry = this.#entries.get(trigger.id) ?? this.#start(trigger);
      entry.trigger = trigger;
      this.#publish(entry);
    }
    this.#showCondition();
  }

  #start(trigger: WatchedTrigger): Entry {
    const { id, files } = trigger;
    const { context } = this.#runtime;
    const open = (path: string): OpenDirectory => this.#link.open({ ...files, path }, context.self);
    const check = (share: string): Promise<string> => this.#shares.check(share);
    const fire = this.#firing(() => entry.trigger);
    const watch = new DirectoryWatch(files, {
      versions: new KnownVersions(this.#directory, id),
      open: () =>
        isSharePath(files.path)
          ? new ShareDirectory(files.path, { check, open })
          : open(files.path),
      admission: (digests) => this.#client.read('fileAdmission', { trigger: id, digests }, STRONG),
      upload: (content) => this.#blobs.put(content),
      fire: (file, { cid }) => fire(file, { cid, name: posix.basename(file.path) }),
      fireInPlace: (file, confirm) => fire(file, `${files.path}/${file.path}`, confirm),
      seenIn: (place) => this.#client.read('seenFiles', { trigger: id, place }, STRONG),
      forget: (place, digests) =>
        this.#client.write({ type: 'forgetFiles', row: id, place, digests }),
      report: (problem) => {
        if (this.#entries.get(id) !== entry) return;
        entry.problem = clip(problem.toWellFormed(), WATCH_PROBLEM_LENGTH_MAX);
        this.#publish(entry);
        this.#showCondition();
      },
      warn: (event, message) => context.note('warn', event, `trigger ${trigger.name}: ${message}`),
      now: () => context.now(),
    });
    const entry: Entry = { trigger, watch };
    this.#entries.set(id, entry);
    void watch.run();
    return entry;
  }

  #firing(current: () => WatchedTrigger): Fire {
    let view: TriggerView | undefined;
    return async ({ path, digest, place, modifiedSeconds, changedSeconds }, value, confirm) => {
      const { id, version, files } = current();
      if (view?.version !== version) view = await this.#triggers.get(id);
      // The trigger was edited, and a new watch will decide whether the file still matches.
      if (view.version !== version) return false;
      const spec = await recompile(view, { params: { [files.param]: value } }, this.#blobs);
      const listed = filesOfParam(spec.params, files.param)!;
      await confirm?.(`${listed.share?.checksum ? 'content' : 'time'}:${listed.cid}`);
      const answer = await this.#triggers.fire({
        trigger: view,
        version,
        occasion: { kind: 'files', id: `${path.normalize()}#${digest}` },
        file: { digest, place },
        fileTimes: { modified: timeOf(modifiedSeconds), changed: timeOf(changedSeconds) },
        spec,
      });
      if (answer.outcome !== 'skipped') return true;
      if (answer.reason === 'refused') throw new Error(answer.message);
      return false;
    };
  }

  /** Records a watch's problem in the cluster. After a failure, the watch's next report retries. */
  #publish(entry: Entry): void {
    const { trigger, problem } = entry;
    if (problem === undefined || problem === trigger.problem || entry.isReporting === true) return;
    entry.isReporting = true;
    const node = this.#runtime.context.self;
    const request = {
      type: 'watcher',
      name: trigger.name,
      row: trigger.id,
      node,
      problem,
    } as const;
    this.#runtime.write(request, (error) => {
      entry.isReporting = false;
      // A full table would refuse every repetition, too.
      if (error === undefined || error.code === 'LIMIT_EXCEEDED')
        entry.trigger = { ...entry.trigger, problem };
    });
  }

  #showCondition(): void {
    const { troubles } = this.#runtime.context;
    const failing = [...this.#entries.values()].find(({ problem = '' }) => problem !== '');
    if (failing === undefined) troubles.clear('watch-failed');
    else troubles.report('watch-failed', `trigger ${failing.trigger.name}: ${failing.problem}`);
  }
}

/** Converts a file's time, which can be any date, to one that a command can carry. */
function timeOf(seconds: number): number {
  return Math.min(Math.max(0, seconds * 1000), TRIGGER_TIME_MAX);
}
