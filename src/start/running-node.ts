/** The handle of a started node, used by the CLI and by embedding programs. */
import type { NodeId } from '../core/lib/ids.ts';
import type { NodeOptions } from '../options.ts';
import type { Observer } from '../ports/observer.ts';
import type { NodeApi } from '../runtime/api.ts';
import type { Followed, FollowRequest } from '../features/repositories/io/follow-types.ts';
import type { NodeBlobs } from '../io/blobs/node-blobs.ts';
import type { JoinRequest } from '../io/key/join-request.ts';
import type { StopMode } from '../io/stop-mode.ts';

export type { StopMode };

export interface JoinLine {
  /** The command that adds another node. It omits the key, so it is safe to log. */
  readonly text: string;
  /**
   * The join command prefixed with `SKEIN_KEY=…`. It is set only if the cluster key was generated
   * during this start. On later starts, use `skein key show` to print the key.
   */
  readonly textWithKey?: string;
}

export interface NodeExit {
  /** The process exit code, which is 0 after a requested stop. */
  readonly code: number;
  /** The error that made the node stop by itself. */
  readonly error?: Error;
}

export interface RunningNode {
  readonly api: NodeApi;
  readonly blobs: NodeBlobs;
  readonly nodeId: NodeId;
  readonly name: string;
  readonly clusterName: string;
  /** The multiaddrs at which other nodes can reach this node. */
  readonly addresses: readonly string[];
  /** One join command per address that another host could use, best first. */
  readonly joinLines: readonly JoinLine[];
  /**
   * The URL of the HTTP API, such as `http://127.0.0.1:8080`. It is '' if HTTP over TCP is
   * disabled.
   */
  readonly httpUrl: string;
  /** The URL of the port that serves only webhooks, if there is one. */
  readonly hookUrl?: string;
  /** The HTTPS address and the certificate's SHA-256 fingerprint at startup, if HTTPS is enabled. */
  readonly https?: { readonly url: string; readonly fingerprint: string };
  /** A description of who may use the HTTP API, or '' if HTTP over TCP is disabled. */
  readonly httpAccess: string;
  /**
   * Returns a new link that logs one browser in as an admin, and is valid until the node stops. It
   * is absent if HTTP over TCP is disabled. The link is secret.
   */
  loginLink?(): string;
  readonly socketPath: string;
  readonly dataDir: string;
  /** Adds or updates a trigger that follows a repository, as `skein trigger add --repo` does. */
  follow?(request: FollowRequest): Promise<Followed>;
  /** Stops the node. Idempotent; `now` overrides a `drain` in progress. */
  stop(mode: StopMode): Promise<void>;
  /** Resolves when the node has stopped for any reason. Never rejects. */
  readonly exited: Promise<NodeExit>;
}

/** The dependencies that the CLI passes in addition to the options. */
export interface StartExtra {
  readonly observer: Observer;
  /** Whether to fail instead of becoming a second node on this host (`--first-node`). */
  readonly isFirstNode?: boolean;
  /** Called when a client requests that the node stop. */
  readonly onStopRequest?: (mode: StopMode) => void;
  /** Called when `skein join` requests that the node change clusters. It throws to refuse. */
  readonly onJoinRequest?: (request: JoinRequest) => void;
}

export type StartNode = (options: NodeOptions, extra: StartExtra) => Promise<RunningNode>;
