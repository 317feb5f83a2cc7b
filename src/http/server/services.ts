/** What a server is built from, and what the handlers of its operations can use. */
import type { EndedSessionStore } from '../../io/data-dir/ended-sessions.ts';
import type { Socket } from 'node:net';
import type { FastifyRequest } from 'fastify';
import type { Observer } from '../../ports/observer.ts';
import type { ClusterAccess } from '../../runtime/client/cluster-access.ts';
import type { SecretReader } from '../../runtime/secrets/trigger-secrets.ts';
import type { Follow } from '../../features/repositories/io/follow.ts';
import type { NodeBlobs } from '../../io/blobs/node-blobs.ts';
import type { WebhookReceiver } from '../../features/triggers/io/webhooks/receiver.ts';
import type { RuntimeNodeApi } from '../../runtime/node-api.ts';
import type { EventStream } from '../streams/event-stream.ts';
import type { Authenticator } from '../auth/authenticator.ts';
import type { Sessions } from '../auth/sessions.ts';
import type { EncodedSpec } from '../../protocol/spec-codec.ts';
import type { CompileText } from '../../io/submissions/compile-text.ts';
import type { ClusterSecrets } from '../../runtime/secrets/cluster-secrets.ts';
import type { HttpWorkersApi } from '../../features/http-workers/runtime/api.ts';
import type { OfferedNode } from '../../core/plan/explain/unplaceable.ts';
import type { CurrentToken } from '../../io/key/http-token.ts';
import type { JoinRequest } from '../../io/key/join-request.ts';
import type { RotateOptions } from '../../io/key/rotation.ts';
import type { LinkRequest, LinkResult } from '../../io/libp2p/bench/messages.ts';
import type { NodeMetrics } from '../../io/metrics/node-metrics.ts';
import type { StopMode } from '../../io/stop-mode.ts';
import type { Registration } from '../../pipeline/compile/registration.ts';
import type { RunStreams } from '../streams/run-streams.ts';
import type { KeyJson, RotationJson } from '../views/key.ts';
import type { PipelineCheckJson } from '../views/pipelines.ts';
import type { CallerApi } from '../../features/http-workers/http/caller-api.ts';
import type { KnownClaims } from '../../features/http-workers/http/known-claims.ts';
import type { OpenPolls } from '../../features/http-workers/http/polls.ts';
import type { SubmissionBodies } from './submission-bodies.ts';
import type { ClusterShares } from '../../features/shares/io/cluster-shares.ts';

/** @param body May be transferred to another thread, so the caller must not use it afterwards. */
type CheckPipeline = (
  body: Uint8Array<ArrayBuffer>,
  nodes: readonly OfferedNode[],
) => Promise<PipelineCheckJson>;

/** @param body May be transferred to another thread, so the caller must not use it afterwards. */
type CompileTrigger = (body: Uint8Array<ArrayBuffer>) => Promise<Registration>;

interface KeyService {
  show(): KeyJson;
  rotate(options: RotateOptions): Promise<RotationJson>;
}

export interface HttpInit {
  readonly api: RuntimeNodeApi;
  readonly blobs: NodeBlobs;
  readonly observer: Observer;
  /** Compiles the text of a pipeline file into a run. */
  readonly compile: CompileText;
  /**
   * Parses submissions that would block this thread.
   * @default parse on this thread
   */
  readonly readElsewhere?: (body: Uint8Array<ArrayBuffer>) => Promise<EncodedSpec>;
  /**
   * Validates pipelines without submitting them.
   * @default validate on this thread
   */
  readonly check?: CheckPipeline;
  /**
   * Compiles pipelines into triggers.
   * @default compile on this thread
   */
  readonly compileTrigger?: CompileTrigger;
  /**
   * Measures a link between two nodes.
   * @default such requests are refused
   */
  readonly measureLink?: (request: LinkRequest) => Promise<LinkResult>;
  readonly shares?: Pick<ClusterShares, 'poll'>;
  /** The Skein version, for the OpenAPI document. */
  readonly version: string;
  /**
   * The node's own token, or a function that returns its current one. With '', TCP needs none.
   * @default ''
   */
  readonly token?: string | CurrentToken;
  /**
   * Whether the port also serves HTTPS, which other hosts must then use.
   * @default false
   */
  readonly hasCertificate?: boolean;
  /**
   * The secret from which the key for session cookies is derived.
   * @default random, so that sessions end with the server
   */
  readonly sessionSecret?: Uint8Array;
  /**
   * Keeps logouts across a restart.
   * @default none
   */
  readonly endedSessions?: EndedSessionStore;
  /**
   * The cluster's tokens and audit log.
   * @default none
   */
  readonly clusterAccess?: ClusterAccess;
  /**
   * The cluster's secrets.
   * @default their routes answer 404
   */
  readonly secrets?: ClusterSecrets;
  /**
   * The operations of HTTP workers.
   * @default their routes answer 404
   */
  readonly httpWorkers?: HttpWorkersApi;
  /** The share of runs that are traced. If it is set, executions get a trace context. */
  readonly traceRatio?: number | undefined;
  /** Called with the connection of each TCP request that passes authentication. */
  readonly onAuthenticated?: (socket: Socket) => void;
  /**
   * Returns whether the client of a TCP connection needs no token.
   * @default every client needs one
   */
  readonly isTrusted?: (socket: Socket) => Promise<boolean>;
  /**
   * Returns the uid of the client, if known.
   * @default always unknown
   */
  readonly userOf?: (socket: Socket) => Promise<number | undefined>;
  /**
   * Names to accept in the Host header, in addition to IP addresses and localhost.
   * @default []
   */
  readonly allowedHosts?: readonly string[];
  /** @default HTTP_BODY_BYTES_MAX, and SUBMISSION_BYTES_MAX for runs */
  readonly bodyBytesMax?: number;
  /**
   * The connections that came over the Unix socket; `listenHttp` adds them.
   * @default none
   */
  readonly localSockets?: WeakSet<object>;
  /**
   * The directory with the files of the web UI.
   * @default beside the program
   */
  readonly pageFolder?: string;
  /**
   * Returns the commands that add a node, without the cluster key, best first.
   * @default none
   */
  readonly joinCommands?: () => readonly string[];
  /** Why this node's modules have no cgroups, or ''. */
  readonly cgroupsProblem?: string;
  /** The node's bootstrap addresses, as multiaddrs. */
  readonly bootstrap?: readonly string[];
  /**
   * Gives access to the cluster key.
   * @default none
   */
  readonly keys?: KeyService;
  /**
   * Handles webhook deliveries.
   * @default they are refused
   */
  readonly webhooks?: WebhookReceiver;
  /**
   * Registers a followed repository.
   * @default such requests are refused
   */
  readonly follow?: Follow;
  /** Reads a secret that the node itself needs. The value must never reach a response. */
  readonly secretOf?: SecretReader;
  /**
   * Returns the URL of the HTTP server, for the status response.
   * @default ''
   */
  readonly httpUrl?: () => string;
  /**
   * Returns the URLs of the web UI, including those for other hosts.
   * @default none
   */
  readonly pageUrls?: () => readonly string[];
  /**
   * Begins to stop the node.
   * @default requests to stop are refused
   */
  readonly stop?: ((mode: StopMode) => void) | undefined;
  /**
   * Begins to restart the node in another cluster, or throws the reason why it cannot.
   * @default requests to join are refused
   */
  readonly join?: ((request: JoinRequest) => void) | undefined;
  /**
   * Returns the bytes of a backup.
   * @default requests for a backup are refused
   */
  readonly backup?: (signal: AbortSignal) => AsyncIterable<Uint8Array>;
}

/** What the operations need to know about clients. */
export interface AuthServices {
  readonly nodeId: string;
  readonly sessions: Sessions;
  readonly authenticator: Authenticator;
  readonly isLocalSocket: (request: FastifyRequest) => boolean;
  /**
   * Returns whether a request is authenticated. Health checks need no token, but hide some details
   * from unauthenticated clients.
   */
  readonly isAdmitted: (request: FastifyRequest) => Promise<boolean>;
}

/** The first argument of every handler: the options and the state of one server. */
export interface Services extends HttpInit, AuthServices {
  readonly check: CheckPipeline;
  readonly compileTrigger: CompileTrigger;
  readonly httpUrl: () => string;
  /** The open event streams, which are ended when the server closes. */
  readonly streams: Set<EventStream>;
  readonly runStreams: RunStreams;
  readonly submissions: SubmissionBodies;
  /** Buffers the bodies of webhook deliveries. */
  readonly deliveries: SubmissionBodies;
  /** A `worker` token acts only for the HTTP workers that it registered. */
  readonly workersOf: (request: FastifyRequest) => CallerApi;
  readonly claims: KnownClaims;
  readonly polls: OpenPolls;
  /** The polls of the job queue API, which have their own limit. */
  readonly agentPolls: OpenPolls;
  readonly metrics: () => Promise<NodeMetrics>;
  readonly openApi: () => Promise<{ readonly openapi: string }>;
}
