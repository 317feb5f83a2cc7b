/**
 * Records every successful request that changes something in the audit log. New routes are covered
 * without further code. Request bodies are never recorded, because they may contain secrets.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Change } from '../../records/access.ts';
import { digestOf } from '../../io/key/cluster-token.ts';
import type { DeclaredOperation } from '../server/route.ts';
import { label } from './authenticator.ts';
import { callerOf } from './guard.ts';

/** A response waits at most this long for its audit entry to be committed. */
const RECORD_WAIT_MS = 1000;

export function auditChanges(
  app: FastifyInstance,
  record: (change: Change) => Promise<void>,
): void {
  app.addHook('onSend', async (request, reply, payload) => {
    const declared = request.routeOptions.config.operationOf?.(request);
    if (declared === undefined || reply.statusCode >= 300 || !isAudited(declared)) return;
    const recorded = record(changeOf(request, declared, payload));
    await Promise.race([recorded, sleep(RECORD_WAIT_MS, undefined, { ref: false })]);
  });
}

function isAudited({ method, operation }: DeclaredOperation): boolean {
  const { role, isAudited = method !== 'GET' && role !== 'viewer' } = operation;
  return isAudited && role !== 'anyone';
}

function changeOf(request: FastifyRequest, declared: DeclaredOperation, payload: unknown): Change {
  const { operation } = declared;
  const { actor: by } = callerOf(request);
  const action = operation.action ?? actionOf(declared);
  const target = label(targetOf(request, declared, payload));
  const key = operation.isWrite && request.headers['idempotency-key'];
  const isLeftOut = operation.readsBody === true || operation.isBodySecret === true;
  const body = isLeftOut || operation.body === 'bytes' ? null : request.body;
  const identity = [key ?? randomUUID(), by.name, action, target, request.query, body];
  const id = digestOf(JSON.stringify(identity)).slice(0, 24);
  return { id, by, action, target, isAdmin: operation.role === 'admin' };
}

const methodVerbs: Readonly<Record<string, string>> = { POST: 'create', GET: 'read' };

/** Names an operation after its path: `POST /api/v1/runs/{run}:cancel` is `runs.cancel`. */
function actionOf({ method, path }: DeclaredOperation): string {
  const [resource = '', verb = methodVerbs[method] ?? method.toLowerCase()] = path.split(':');
  const words = resource.replace(/^\/(?:api\/v1\/)?/, '').split('/');
  return [...words.filter((word) => !word.startsWith('{')), verb].join('.');
}

/**
 * Returns what a request changed. The response is preferred to the path, which may contain only a
 * prefix or `latest`.
 */
function targetOf(request: FastifyRequest, { path }: DeclaredOperation, payload: unknown): string {
  const isObject = typeof payload === 'string' && payload.startsWith('{');
  const { runId, name, workerId } = (isObject ? JSON.parse(payload) : {}) as Record<
    string,
    unknown
  >;
  const named = runId ?? name ?? workerId;
  if (typeof named === 'string') return named;
  const target = Object.values(request.params as Record<string, string>).join('/');
  return path.includes(':') ? target.slice(0, Math.max(0, target.lastIndexOf(':'))) : target;
}
