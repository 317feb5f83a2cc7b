/** Routes to set, list and remove secrets. No route returns a value. */
import { randomUUID } from 'node:crypto';
import type { FastifyInstance } from 'fastify';
import * as z from 'zod';
import { SkeinError } from '../../errors.ts';
import { SECRET_BYTES_MAX } from '../../records/automation/secret.ts';
import type { NodeApi } from '../../runtime/api.ts';
import type { ClusterSecrets } from '../../runtime/secrets/cluster-secrets.ts';
import type { SecretVersion } from '../../runtime/secrets/list-secrets.ts';
import { triggersBySecret, triggersUsing } from '../../io/automation/secret-users.ts';
import { checkSecretName, checkSecretValue } from '../../io/key/secret-checks.ts';
import { callerOf } from '../auth/guard.ts';
import { route } from '../server/route.ts';
import { keyHeader, writeOf } from '../server/writes.ts';
import { count, time, timeText, warningShape } from '../views/common.ts';
import { unreachableWarning } from '../views/unreachable-warning.ts';

const versionShape = { updatedAt: time, updatedBy: z.string() };

const secretListSchema = z
  .strictObject({
    count,
    secrets: z.array(
      z.strictObject({
        name: z.string(),
        id: z
          .string()
          .meta({ description: 'Distinguishes secrets that share a name after a merge' }),
        state: z.enum(['ok', 'conflict', 'duplicate', 'unreadable']).meta({
          description:
            'A secret with a `conflict` works. A `duplicate` shares its name, and this node lacks the key of an `unreadable` one.',
        }),
        ...versionShape,
        key: z.string().meta({ description: 'The fingerprint of the key that encrypts it' }),
        conflicts: z
          .array(z.strictObject(versionShape))
          .meta({ description: 'The values that lost in a merge' }),
        usedBy: z
          .array(z.string())
          .exactOptional()
          .meta({ description: 'The triggers that use the secret, if there are any' }),
      }),
    ),
  })
  .meta({ id: 'SecretList' });
export type SecretListJson = z.infer<typeof secretListSchema>;

const setBodySchema = z
  .strictObject({
    value: z.string().meta({ description: `Text of 1 to ${SECRET_BYTES_MAX} bytes` }),
  })
  .meta({ examples: [{ value: 'correct horse battery staple' }] });

const removeQuerySchema = z.strictObject({
  id: z.string().min(1).max(64).exactOptional().meta({ description: 'Removes only this secret' }),
});

const changedSchema = z
  .strictObject({
    name: z.string(),
    usedBy: z
      .array(z.string())
      .exactOptional()
      .meta({ description: 'The triggers that still use a removed secret, if there are any' }),
    ...warningShape,
  })
  .meta({ id: 'SecretChanged' });
export type SecretChangedJson = z.infer<typeof changedSchema>;

export function secretRoutes(app: FastifyInstance, api: NodeApi, given?: ClusterSecrets): void {
  const secrets = (): ClusterSecrets => {
    if (given !== undefined) return given;
    throw new SkeinError('REQUEST_INVALID', 'This server has no secrets', { status: 404 });
  };
  const changed = (name: string): SecretChangedJson => ({
    name,
    ...unreachableWarning(
      api,
      (nodes) =>
        `The change has not reached ${nodes}. An unreachable node may use the previous value until it rejoins the cluster.`,
    ),
  });
  route(
    app,
    'GET',
    '/api/v1/secrets',
    { summary: 'List the secrets, without their values', role: 'runner', answer: secretListSchema },
    () => presentSecrets(secrets(), api),
  );
  route(
    app,
    'PUT',
    '/api/v1/secrets/:secret',
    {
      summary: 'Create a secret or replace its value',
      role: 'admin',
      action: 'secrets.set',
      description: 'Also resolves the conflicts and duplicates that a merge left under the name.',
      headers: keyHeader,
      body: setBodySchema,
      isBodySecret: true,
      answer: changedSchema,
    },
    async ({ params: { secret: name }, body, headers, request }): Promise<SecretChangedJson> => {
      checkSecretName(name);
      checkSecretValue(body.value);
      const { requestKey = randomUUID(), isAbandoned } = writeOf(headers, request);
      await secrets().set(name, body.value, callerOf(request).name, requestKey, isAbandoned);
      return changed(name);
    },
  );
  route(
    app,
    'DELETE',
    '/api/v1/secrets/:secret',
    {
      summary: 'Remove a secret',
      role: 'admin',
      action: 'secrets.remove',
      description: 'Modules that name the secret and have not started yet will fail.',
      query: removeQuerySchema,
      headers: keyHeader,
      answer: changedSchema,
    },
    async ({ params: { secret: name }, query, headers, request }): Promise<SecretChangedJson> => {
      checkSecretName(name);
      // With an ID, another secret of that name usually remains, and the triggers can then use it.
      const isLast =
        query.id === undefined ||
        (await secrets().list()).every((one) => one.name !== name || one.id === query.id);
      const usedBy = isLast && api.triggers ? await triggersUsing(api.triggers, name) : [];
      const { requestKey = randomUUID(), isAbandoned } = writeOf(headers, request);
      await secrets().remove(name, query.id ?? '', requestKey, isAbandoned);
      return { ...changed(name), ...(usedBy.length > 0 && { usedBy }) };
    },
  );
}

async function presentSecrets(
  store: ClusterSecrets,
  { triggers }: NodeApi,
): Promise<SecretListJson> {
  const all = await store.list();
  const users =
    triggers && all.length > 0
      ? await triggersBySecret(triggers, { consistency: 'local' })
      : undefined;
  const byName = Map.groupBy(all, ({ name }) => name);
  const secrets = all.map((secret): SecretListJson['secrets'][number] => {
    const { name, id, keyId: key, conflicts } = secret;
    const usable = conflicts.length === 0 ? 'ok' : 'conflict';
    const state =
      byName.get(name)!.length > 1 ? 'duplicate' : store.hasKey(key) ? usable : 'unreadable';
    const usedBy = users?.get(name);
    return {
      name,
      id,
      state,
      ...present(secret),
      key,
      conflicts: conflicts.map(present),
      ...(usedBy && { usedBy: [...usedBy] }),
    };
  });
  return { count: secrets.length, secrets };
}

function present({
  at,
  by,
}: SecretVersion): SecretListJson['secrets'][number]['conflicts'][number] {
  return { updatedAt: timeText(at), updatedBy: by };
}
