/** The route that registers a followed repository. */
import * as z from 'zod';
import { SkeinError } from '../../../errors.ts';
import { followSchema } from '../io/follow-settings.ts';
import { callerOf } from '../../../http/auth/guard.ts';
import { checkNoSlotLimit } from '../../../http/auth/token-scope.ts';
import { operation } from '../../../http/server/operation.ts';
import { presentTrigger, triggerSchema } from '../../triggers/http/trigger-views.ts';

const followedSchema = z
  .strictObject({
    ...triggerSchema.shape,
    check: z.strictObject({
      branch: z.string().meta({ description: 'The default branch, or empty if there is none' }),
      isValid: z.boolean().meta({ description: 'Whether its pipeline file compiles' }),
      warnings: z.array(z.string()).meta({ description: 'What will not work, and why' }),
    }),
    hookUrl: z
      .string()
      .exactOptional()
      .meta({ description: 'Where this node receives deliveries' }),
  })
  .meta({ id: 'FollowedRepository' });
export type FollowedJson = z.infer<typeof followedSchema>;

export const repositoryOperations = [
  operation('POST /api/v1/triggers:follow', {
    summary: 'Register a trigger that follows a repository, or update it',
    role: 'runner',
    action: 'triggers.add',
    description:
      'The fields are the options of `skein trigger add --repo`, with the same defaults. The response is 502 if the node cannot read the repository. Existing commits start no runs.',
    isWrite: true,
    body: followSchema.meta({
      examples: [
        { url: 'https://git.example.org/team/app.git', forge: 'gitea', tokenSecret: 'FORGE_TOKEN' },
      ],
    }),
    answer: followedSchema,
    handle: async ({ follow }, { body, request, write }) => {
      const caller = callerOf(request);
      checkNoSlotLimit(caller, 'add or change a trigger');
      if (follow === undefined)
        throw new SkeinError('REQUEST_INVALID', 'This node follows no repositories', {
          status: 501,
        });
      const { trigger, ...found } = await follow(body, caller.name, write);
      return { ...presentTrigger(trigger, Date.now()), ...found };
    },
  }),
];
