/** Routes to set, limit, list and remove secrets. No route returns a value. */
import { randomUUID } from 'node:crypto';
import * as z from 'zod';
import { TRIGGER_NAME, TRIGGER_NAME_FORM } from '../../pipeline/compile/trigger-name.ts';
import { SECRET_BYTES_MAX, SECRET_TRIGGERS_MAX } from '../../records/automation/secret.ts';
import type { NodeApi, SecretVersion } from '../../runtime/api.ts';
import type { ClusterSecrets } from '../../runtime/secrets/cluster-secrets.ts';
import { triggersBySecret, triggersUsing } from '../../features/triggers/io/secret-users.ts';
import { checkSecretName } from '../../core/cell/secrets/checks.ts';
import { callerOf } from '../auth/guard.ts';
import { count, time, warningShape } from '../views/common.ts';
import { unreachableWarning } from '../views/unreachable-warning.ts';
import { operation } from '../server/operation.ts';
import { required } from '../server/problem.ts';
import type { View } from '../../api/view.ts';

const NO_SECRETS = 'This server has no secrets';

const versionShape = { updatedAt: time, updatedBy: z.string() };

const currentLimit = z
  .array(z.string())
  .exactOptional()
  .meta({ description: 'The only triggers that may use the secret. Absent if any run may' });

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
        triggers: currentLimit,
      }),
    ),
  })
  .meta({ id: 'SecretList' });
export type SecretListJson = z.infer<typeof secretListSchema>;

const newLimit = z
  .array(z.string().regex(TRIGGER_NAME, `must be ${TRIGGER_NAME_FORM}`))
  .min(1)
  .max(SECRET_TRIGGERS_MAX)
  .nullable();
const LIMIT_HELP = 'The only triggers that may use the secret, or null to remove its limit';

const limitBodySchema = z
  .strictObject({ triggers: newLimit.meta({ description: LIMIT_HELP }) })
  .meta({ examples: [{ triggers: ['deploy'] }] });

const setBodySchema = z
  .strictObject({
    value: z.string().meta({ description: `Text of 1 to ${SECRET_BYTES_MAX} bytes` }),
    triggers: newLimit
      .exactOptional()
      .meta({ description: `${LIMIT_HELP}. By default, the secret keeps its limit` }),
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
    triggers: currentLimit,
    untrusted: z.array(z.string()).exactOptional().meta({
      description:
        'Those of the `triggers` that an admin must add again before they get the secret',
    }),
    ...warningShape,
  })
  .meta({ id: 'SecretChanged' });
export type SecretChangedJson = z.infer<typeof changedSchema>;

export const secretOperations = [
  operation('GET /api/v1/secrets', {
    summary: 'List the secrets, without their values',
    role: 'runner',
    answer: secretListSchema,
    handle: ({ api, secrets }) => presentSecrets(required(secrets, NO_SECRETS), api),
  }),
  operation('PUT /api/v1/secrets/{secret}', {
    summary: 'Create a secret or replace its value',
    role: 'admin',
    action: 'secrets.set',
    description: 'Also resolves the conflicts and duplicates that a merge left under the name.',
    isWrite: true,
    body: setBodySchema,
    isBodySecret: true,
    answer: changedSchema,
    handle: async ({ api, secrets }, { params: { secret: name }, body, request, write }) => {
      const { requestKey = randomUUID() } = write;
      const store = required(secrets, NO_SECRETS);
      const options = { ...write, triggers: body.triggers };
      await store.set(name, body.value, callerOf(request).name, requestKey, options);
      return { ...changed(api, name), ...(await presentLimit(store, api, name)) };
    },
  }),
  operation('PUT /api/v1/secrets/{secret}/limit', {
    summary: 'Limit a secret to triggers, or remove its limit',
    role: 'admin',
    action: 'secrets.limit',
    description:
      "Only an admin may then change those triggers. The value stays as it is. A runner can still read it by running a module beside a trigger's modules.",
    isWrite: true,
    body: limitBodySchema,
    answer: changedSchema,
    handle: async ({ api, secrets }, { params: { secret: name }, body, write }) => {
      const store = required(secrets, NO_SECRETS);
      await store.limit(name, body.triggers, write.requestKey ?? randomUUID(), write);
      return { ...changed(api, name), ...(await presentLimit(store, api, name)) };
    },
  }),
  operation('DELETE /api/v1/secrets/{secret}', {
    summary: 'Remove a secret',
    role: 'admin',
    action: 'secrets.remove',
    description: 'Modules that name the secret and have not started yet will fail.',
    query: removeQuerySchema,
    isWrite: true,
    answer: changedSchema,
    handle: async ({ api, secrets }, { params: { secret: name }, query, write }) => {
      checkSecretName(name);
      // With an ID, another secret of that name usually remains, and the triggers can then use it.
      const isLast =
        query.id === undefined ||
        (await required(secrets, NO_SECRETS).list()).every(
          (one) => one.name !== name || one.id === query.id,
        );
      const usedBy = isLast ? await triggersUsing(api.triggers, name) : [];
      const { requestKey = randomUUID() } = write;
      await required(secrets, NO_SECRETS).remove(name, query.id ?? '', requestKey, write);
      return { ...changed(api, name), ...(usedBy.length > 0 && { usedBy }) };
    },
  }),
];

function changed(api: NodeApi, name: string): View<typeof changedSchema> {
  const describe = (nodes: string): string =>
    `The change has not reached ${nodes}. An unreachable node may use the previous value until it rejoins the cluster.`;
  return { name, ...unreachableWarning(api, describe) };
}

async function presentLimit(
  store: ClusterSecrets,
  api: NodeApi,
  name: string,
): Promise<Pick<SecretChangedJson, 'triggers' | 'untrusted'>> {
  const limit = await store.limitOf(name);
  if (limit === undefined) return {};
  const all = await api.triggers.list();
  const untrusted = limit.filter((one) =>
    all.some((trigger) => trigger.name === one && trigger.byAdmin !== true),
  );
  return { triggers: [...limit], ...(untrusted.length > 0 && { untrusted }) };
}

async function presentSecrets(
  store: ClusterSecrets,
  { triggers }: NodeApi,
): Promise<View<typeof secretListSchema>> {
  const all = await store.list();
  const users =
    all.length > 0 ? await triggersBySecret(triggers, { consistency: 'local' }) : undefined;
  const byName = Map.groupBy(all, ({ name }) => name);
  const secrets = all.map((secret): View<typeof secretListSchema>['secrets'][number] => {
    const { name, id, keyId: key, conflicts, triggers: limit } = secret;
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
      ...(limit && { triggers: [...limit] }),
    };
  });
  return { count: secrets.length, secrets };
}

function present({ at, by }: SecretVersion): { updatedAt: number; updatedBy: string } {
  return { updatedAt: at, updatedBy: by };
}
