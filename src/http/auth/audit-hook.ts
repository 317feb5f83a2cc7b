/**
 * Makes the audit entry of every request that changes something. A write takes its entry along, so
 * that both commit together. Any other action is recorded before it starts, and again with its
 * outcome. Request bodies are never recorded, because they may contain secrets.
 */
import { randomUUID } from 'node:crypto';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Change } from '../../records/access.ts';
import { digestOf } from '../../io/key/cluster-token.ts';
import { attemptEntry } from '../../runtime/audit/attempts.ts';
import type { ClusterAccess } from '../../runtime/client/cluster-access.ts';
import type { DeclaredOperation } from '../server/route.ts';
import { label } from './authenticator.ts';
import { callerOf } from './guard.ts';

interface RequestAudit {
  /** Stands for the request key of a request that has none. */
  readonly nonce: string;
  /** The entry for the success of an action whose start has been recorded. */
  started?: Change;
}

const audits = new WeakMap<FastifyRequest, RequestAudit>();

export function auditChanges(
  app: FastifyInstance,
  access: Pick<ClusterAccess, 'record' | 'hasQuorum'>,
): void {
  app.decorateRequest('audit');
  app.decorateRequest('auditStart');
  app.addHook('onRequest', (request, _reply, done) => {
    const declared = request.routeOptions.config.operationOf?.(request);
    if (declared !== undefined && isAudited(declared)) {
      const audit: RequestAudit = { nonce: randomUUID() };
      audits.set(request, audit);
      request.audit = (target) => changeOf(request, audit, target);
      if (declared.operation.isAuditedFirst)
        request.auditStart = () => {
          audit.started = changeOf(request, audit);
          const entry = attemptEntry(audit.started, audit.nonce, 'started');
          return access.record(entry, access.hasQuorum);
        };
    }
    done();
  });
  app.addHook('onSend', async (request, reply) => {
    const audit = audits.get(request);
    if (audit === undefined) return;
    const { started, nonce } = audit;
    if (reply.statusCode >= 300) {
      if (started) await access.record(attemptEntry(started, nonce, 'failed'), access.hasQuorum);
      return;
    }
    if (started) await access.record(started);
  });
}

export function isAudited({ method, operation }: DeclaredOperation): boolean {
  const { role, isAudited = method !== 'GET' && role !== 'viewer' } = operation;
  return isAudited && role !== 'anyone';
}

function declaredOf(request: FastifyRequest): DeclaredOperation {
  return request.routeOptions.config.operationOf!(request)!;
}

/** @param named The target, which is preferred to the path: that may have only a prefix or `latest`. */
function changeOf(request: FastifyRequest, { nonce }: RequestAudit, named?: string): Change {
  const declared = declaredOf(request);
  const { operation } = declared;
  const { actor: by } = callerOf(request);
  const action = actionOf(declared);
  const key = operation.isWrite && request.headers['idempotency-key'];
  const isLeftOut = operation.readsBody === true || operation.isBodySecret === true;
  const body = isLeftOut || operation.body === 'bytes' ? null : request.body;
  const target = label(named ?? (targetIn(request, declared) || (nameIn(request.body) ?? '')));
  const identity = [key ?? nonce, by.name, action, target, request.query, body];
  const id = digestOf(JSON.stringify(identity)).slice(0, 24);
  return { id, by, action, target, isAdmin: operation.role === 'admin' };
}

const methodVerbs: Readonly<Record<string, string>> = { POST: 'create', GET: 'read' };

/** By default, the path names the action: `POST /api/v1/runs/{run}:cancel` is `runs.cancel`. */
export function actionOf({ method, path, operation }: DeclaredOperation): string {
  if (operation.action !== undefined) return operation.action;
  const [resource = '', verb = methodVerbs[method] ?? method.toLowerCase()] = path.split(':');
  const words = resource.replace(/^\/(?:api\/v1\/)?/, '').split('/');
  return [...words.filter((word) => !word.startsWith('{')), verb].join('.');
}

/** Returns the name or ID of the resource that a request body or a response describes. */
function nameIn(json: unknown): string | undefined {
  const { runId, name, workerId } = (json ?? {}) as Record<string, unknown>;
  const named = runId ?? name ?? workerId;
  return typeof named === 'string' ? named : undefined;
}

function targetIn(request: FastifyRequest, { path }: DeclaredOperation): string {
  const target = Object.values(request.params as Record<string, string>).join('/');
  return path.includes(':') ? target.replace(/\/?:[^:]*$/, '') : target;
}
