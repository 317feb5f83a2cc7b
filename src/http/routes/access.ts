/** Routes to create, list and revoke tokens, and to read the audit log. */
import { randomUUID } from 'node:crypto';
import * as z from 'zod';
import { AUDIT_ENTRIES_MAX } from '../../core/cell/spec/limits.ts';
import { rightsOf, roles, storedRights } from '../../api/roles.ts';
import { AUDIT_TEXT_LENGTH_MAX } from '../../records/access.ts';
import type { Token } from '../../runtime/client/access-queries.ts';
import type { ClusterAccess } from '../../runtime/client/cluster-access.ts';
import { digestOf, newClusterToken } from '../../io/key/cluster-token.ts';
import { callerOf } from '../auth/guard.ts';
import { PAGE_LIMIT_DEFAULT } from '../limits.ts';
import { checked, required } from '../server/problem.ts';
import { count, nameSchema, time, warningShape } from '../views/common.ts';
import {
  givenLimitsSchema,
  limitsField,
  limitsShape,
  storedLimits,
} from '../views/token-limits.ts';
import { unreachableWarning } from '../views/unreachable-warning.ts';
import { operation } from '../server/operation.ts';
import { type View, declaredFields } from '../../api/view.ts';

const tokenShape = {
  name: z.string(),
  id: z.string().meta({ description: 'Distinguishes tokens that share a name after a merge' }),
  role: z.enum(roles),
  createdAt: time,
  createdBy: z.string(),
  ...limitsShape,
};

const tokenSchema = z.strictObject(tokenShape);
const tokenListSchema = z
  .strictObject({ count, tokens: z.array(tokenSchema) })
  .meta({ id: 'TokenList' });
export type TokenListJson = z.infer<typeof tokenListSchema>;

const createBodySchema = z
  .strictObject({
    name: nameSchema,
    role: z.enum(roles),
    sha256: z
      .string()
      .regex(/^[0-9a-f]{64}$/)
      .exactOptional()
      .meta({
        description:
          'The digest of a token that the client generated: `skein_` and 32 random bytes in base64url',
      }),
    limits: givenLimitsSchema.exactOptional(),
  })
  .meta({ examples: [{ name: 'ci', role: 'runner' }] });

const createdSchema = z
  .strictObject({
    ...tokenShape,
    token: z.string().exactOptional().meta({ description: 'Absent if the request had `sha256`' }),
  })
  .meta({ id: 'TokenCreated' });
export type TokenCreatedJson = z.infer<typeof createdSchema>;

const revokeQuerySchema = z.strictObject({
  id: z.string().min(1).max(64).exactOptional().meta({ description: 'Revokes only this token' }),
});

const revokedSchema = z
  .strictObject({ name: z.string(), ...warningShape })
  .meta({ id: 'TokenRevoked' });

const filterText = z.string().min(1).max(AUDIT_TEXT_LENGTH_MAX).exactOptional();

const auditQuerySchema = z.strictObject({
  limit: z.coerce
    .number()
    .int()
    .min(1)
    .max(2 * AUDIT_ENTRIES_MAX)
    .default(PAGE_LIMIT_DEFAULT),
  since: z.iso.datetime({ offset: true }).exactOptional(),
  by: filterText.meta({ description: 'The name of a token, or `USER@NODE`' }),
  action: filterText.meta({ description: 'An action such as `runs.cancel`, or one of its words' }),
});

function detail(description: string): z.ZodExactOptional<z.ZodString> {
  return z.string().exactOptional().meta({ description });
}

const auditSchema = z
  .strictObject({
    count,
    entries: z.array(
      z.strictObject({
        at: time,
        by: z.string().meta({ description: 'The name of a token, or `USER@NODE`' }),
        action: z.string().meta({
          description:
            'Ends with `.failed` after an error, or `.started` if the outcome is unknown',
        }),
        target: z.string(),
        name: detail("The name of the run's pipeline, or of the node or trigger with this ID"),
        command: detail('The command of a run of `skein exec`, while the run is retained'),
        wait: detail('The module that was approved or rejected, or the event that was sent'),
        reason: detail('Why the user paused, cancelled or kept the target'),
        runDeleted: z
          .boolean()
          .exactOptional()
          .meta({ description: 'True if the target is a run that a user has deleted' }),
        address: z.string().meta({ description: 'The client address, or `local` for the socket' }),
        node: z.string().meta({ description: 'The node that received the request' }),
      }),
    ),
  })
  .meta({ id: 'AuditLog', description: 'Newest first' });
export type AuditJson = z.infer<typeof auditSchema>;

export const accessOperations = [
  operation('GET /api/v1/tokens', {
    summary: 'List the tokens of the cluster',
    role: 'admin',
    answer: tokenListSchema,
    handle: async ({ clusterAccess }) => {
      const access = accessOf(clusterAccess);
      const tokens = await access.tokens(access.hasQuorum ? 'strong' : 'local');
      return { count: tokens.length, tokens: tokens.map(presentToken) };
    },
  }),
  operation('POST /api/v1/tokens', {
    summary: 'Create a token',
    role: 'admin',
    description:
      'The token is returned only once, and an existing name is 409. To make the request safe to repeat, generate the token yourself and send its `sha256`.',
    isWrite: true,
    body: createBodySchema,
    answer: createdSchema,
    status: 201,
    handle: async ({ clusterAccess }, { body, request, write }) => {
      const token = newClusterToken();
      const { name, role, sha256 = digestOf(token) } = body;
      const limits = storedLimits(role, body.limits);
      const value = { ...storedRights({ role, limits }), sha256, by: callerOf(request).name };
      const made = await accessOf(clusterAccess).createToken(name, value, write);
      return { ...presentToken(made), ...(body.sha256 === undefined && { token }) };
    },
  }),
  operation('DELETE /api/v1/tokens/{token}', {
    summary: 'Revoke a token',
    role: 'admin',
    action: 'tokens.revoke',
    description:
      'Also ends its browser sessions and open streams. `warning` names the unreachable nodes, which may still accept the token.',
    query: revokeQuerySchema,
    isWrite: true,
    answer: revokedSchema,
    handle: async ({ api, clusterAccess }, { params, query: { id = '' }, write }) => {
      const name = checked(nameSchema, params.token, 'The token name');
      const { requestKey = randomUUID() } = write;
      await accessOf(clusterAccess).revokeToken(name, id, requestKey, write);
      return { name, ...unreachableWarning(api, describeUnrevoked) };
    },
  }),
  operation('GET /api/v1/audit', {
    summary: 'List who changed what, newest first',
    role: 'admin',
    query: auditQuerySchema,
    answer: auditSchema,
    handle: async ({ clusterAccess }, { query: { since, ...filter } }) => {
      const from = since === undefined ? {} : { since: Date.parse(since) };
      const changes = await accessOf(clusterAccess).audit({ ...filter, ...from });
      const entries = changes.map(({ by: { name: by, address, node }, ...change }) =>
        declaredFields(auditSchema.shape.entries.element, { ...change, by, address, node }),
      );
      return { count: entries.length, entries };
    },
  }),
];

function presentToken(token: Token): View<typeof tokenSchema> {
  const { name, id, createdAt, by } = token;
  const { role, limits } = rightsOf(token);
  return { name, id, role, createdAt, createdBy: by, ...limitsField(limits) };
}

function describeUnrevoked(nodes: string): string {
  return `The revocation has not reached ${nodes}. An unreachable node may accept the token until it rejoins the cluster.`;
}

function accessOf(access: ClusterAccess | undefined): ClusterAccess {
  return required(access, 'This server has no tokens and no audit log');
}
