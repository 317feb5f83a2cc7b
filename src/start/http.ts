/** Serves the HTTP API of a real node. */
import { tryOr } from '../errors.ts';
import { endedSessionStore } from '../io/data-dir/ended-sessions.ts';
import { writeHttpNote } from '../io/data-dir/http-note.ts';
import type { FollowedRepositories } from '../features/repositories/start.ts';
import type { Shares } from '../features/shares/start.ts';
import type { Triggers } from '../features/triggers/start.ts';
import type { HttpAccess } from '../http/auth/access.ts';
import { listenHttp, type HttpListener } from '../http/server/listen.ts';
import { SubmissionThreads } from '../http/submissions/threads.ts';
import { createBackup } from '../io/backup/create.ts';
import { rotationRefusal } from '../io/backup/rehearsal.ts';
import { NodeBlobs } from '../io/blobs/node-blobs.ts';
import { KeyRotator } from '../io/key/rotation.ts';
import type { Libp2pTransport } from '../io/libp2p/transport.ts';
import { compileTextWith, type SubmissionStore } from '../io/submissions/compile-text.ts';
import type { RuntimeNodeApi } from '../runtime/node-api.ts';
import { AuditOutbox } from '../runtime/audit/outbox.ts';
import { ClusterAccess } from '../runtime/client/cluster-access.ts';
import { NodeRuntime } from '../runtime/node-runtime.ts';
import { ClusterSecrets } from '../runtime/secrets/cluster-secrets.ts';
import type { SecretReader } from '../runtime/secrets/trigger-secrets.ts';
import { VERSION } from '../version.ts';
import type { Basis } from './basis.ts';
import { joinLines } from './join-lines.ts';

/** The parts of a node that the HTTP API uses. */
export interface NodeServices {
  readonly runtime: NodeRuntime;
  readonly api: RuntimeNodeApi;
  readonly blobs: NodeBlobs;
  readonly place: SubmissionStore;
  readonly submissions: SubmissionThreads;
  readonly secrets: ClusterSecrets;
  readonly secretOf: SecretReader;
  readonly auditOutbox: AuditOutbox;
  /** It is undefined in a rehearsal. */
  readonly rotator: KeyRotator | undefined;
  readonly shares: ReturnType<Shares['connect']>;
  readonly triggers: Triggers;
  readonly repositories: FollowedRepositories;
  /** Resolves once the runtime has started. */
  readonly started: Promise<void>;
}

export async function serveHttp(
  basis: Basis,
  access: HttpAccess,
  transport: Libp2pTransport,
  services: NodeServices,
): Promise<HttpListener> {
  const { options, extras, keyring, dataDir, name } = basis;
  const { observer } = extras;
  const { runtime, api, blobs, place, submissions, secrets, secretOf } = services;
  const { auditOutbox, rotator, shares, triggers, repositories } = services;
  const listener = await listenHttp({
    api,
    blobs,
    observer,
    compile: compileTextWith(place),
    stop: extras.onStopRequest,
    join: extras.onJoinRequest,
    shares,
    measureLink: (request) => transport.links.measure(request),
    backup: (signal) => createBackup({ runtime, api, blobs }, signal),
    readElsewhere: (body) => submissions.read(body),
    check: (body, nodes) => submissions.check(body, nodes),
    compileTrigger: (body) => submissions.compileTrigger(body),
    joinCommands: () => joinLines(transport, basis).map(({ text }) => text),
    keys: {
      show: () => ({
        key: keyring.key,
        clusterName: options.clusterName,
        profile: options.profile,
        addresses: transport.joinAddresses(),
      }),
      rotate: async (request) => {
        if (rotator === undefined) throw rotationRefusal();
        const rotated = await rotator.rotate(request);
        // A backup that follows the rotation must not need the old key.
        await new Promise((done) => runtime.resealer.reseal(done));
        return rotated;
      },
    },
    webhooks: triggers.webhooks,
    secretOf,
    version: VERSION,
    token: access.token,
    sessionSecret: basis.identity.privateKey.raw,
    endedSessions: endedSessionStore(dataDir.path),
    clusterAccess: new ClusterAccess(runtime, auditOutbox),
    httpWorkers: runtime.httpWorkers,
    secrets,
    follow: repositories.follow,
    isTrusted: access.isTrusted,
    userOf: access.userOf,
    traceRatio: basis.traces?.ratio,
    cgroupsProblem: basis.cgroupsProblem,
    bootstrap: options.bootstrap,
    allowedHosts: [name, ...options.httpAllowHost],
    host: options.httpHost,
    port: options.httpPort,
    certificate: basis.certificate,
    socket: { server: dataDir.server },
    started: services.started,
  });
  // A full disk must not keep the node from starting. Clients then try the usual token files.
  tryOr(
    () => writeHttpNote(dataDir.path, { port: listener.port, tokenFile: access.tokenFile }),
    undefined,
  );
  return listener;
}
