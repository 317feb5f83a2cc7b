import { checkEnv, checkEnvValues, envFileKey, type Env, type EnvDraft } from '../module/env.ts';
import { envType } from '../module/read-env.ts';
import { valuesOf } from '../references.ts';
import { definePipelineField } from './field.ts';

export const pipelineEnvField = definePipelineField({
  keys: {
    env: {
      type: envType,
      description:
        'Environment variables for all modules, except those of reusable pipelines. Names cannot start with `SKEIN_`.',
      expressions: true,
    },
    'env-file': envFileKey,
  },
  draft: (fields, problems, { file }): EnvDraft => ({
    env: checkEnv(fields, file.envFiles, problems),
  }),
  read: (_fields, _problems, { env }): Env => ({ env: valuesOf(env) }),
  check: ({ env }, context) => checkEnvValues(env, '`env`', context),
  toJson: ({ env }) => ({ env }),
});
