/** Reads `secrets`, the secrets that a module gets as environment variables of the same names. */
import {
  SECRET_NAME,
  SECRET_NAME_LENGTH_MAX,
  SECRETS_PER_MODULE_MAX,
} from '../../../records/automation/secret.ts';
import { isReserved } from '../../text/map-reader.ts';
import { quote } from '../../text/problems.ts';
import * as types from '../value-types.ts';
import { envField } from './env.ts';
import { defineField } from './field.ts';

export interface VariableSecrets {
  /** The names in `secrets`, sorted. */
  readonly variableSecrets?: readonly string[];
}

export const secretsField = defineField({
  keys: {
    secrets: {
      type: types.strings,
      description:
        "Secrets to pass as environment variables of the same names. If one does not exist, the node's own variable is used. If there is neither, the module fails.",
      reference: 'src/pipeline/fields/module/secrets.md',
    },
  },
  dependsOn: [envField],
  read(fields, problems, { env }): VariableSecrets {
    const names = new Set<string>();
    for (const { text, span } of fields.texts('secrets', SECRETS_PER_MODULE_MAX) ?? []) {
      const what = `${fields.label('secrets')}: ${quote(text)}`;
      const isName = SECRET_NAME.test(text) && text.length <= SECRET_NAME_LENGTH_MAX;
      if (!isName || /^(?:\d|SKEIN_)/.test(text) || isReserved(text))
        problems.add(span, `${what} is not a valid name for a secret and its variable`, {
          allowed: `at most ${SECRET_NAME_LENGTH_MAX} letters, digits and _, not starting with a digit or SKEIN_`,
        });
      else if (env.has(text))
        problems.add(span, `${what} is also set in \`env\``, { hint: 'remove one of them' });
      else names.add(text);
    }
    return names.size === 0 ? {} : { variableSecrets: [...names].sort() };
  },
  compile: ({ variableSecrets }) => (variableSecrets === undefined ? {} : { variableSecrets }),
  toJson: ({ variableSecrets }) =>
    variableSecrets === undefined ? {} : { secrets: variableSecrets },
});
