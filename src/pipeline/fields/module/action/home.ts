/** Reads `home`, which gives a module's shells a throwaway home directory. */
import type { Fields } from '../../../text/map-reader.ts';
import * as types from '../../value-types.ts';
import { defineField } from '../field.ts';

const homes = ['node', 'temporary'] as const;

export interface Home {
  /** Whether the command, the steps and the services get an empty home directory. */
  readonly temporaryHome?: boolean;
}

export const homeKey: types.Key = {
  type: types.choice(homes),
  description:
    'With `temporary`, `run` or `steps` get an empty home directory that is deleted afterwards. With `node`, they use that of the user who runs modules.',
  default: '`node`',
};

export const homeField = defineField({
  keys: { home: { ...homeKey, reference: 'src/pipeline/fields/module/action/home.md' } },
  read(fields, problems, { pipeline }): Home {
    const home = readHome(fields);
    if ((fields.get('run') ?? fields.get('steps')) !== undefined)
      return (home ?? pipeline.home) === 'temporary' ? { temporaryHome: true } : {};
    if (home !== undefined)
      problems.add(
        fields.keySpan('home'),
        `${fields.label('home')} can only be used with \`run\` or \`steps\``,
        { hint: 'start the code with `run`. In a reusable pipeline, set `home` on the modules' },
      );
    return {};
  },
  compile: ({ temporaryHome }) => (temporaryHome === true ? { temporaryHome } : {}),
  toJson: ({ temporaryHome }) => (temporaryHome === true ? { home: 'temporary' } : {}),
});

export function readHome(fields: Fields): (typeof homes)[number] | undefined {
  const text = fields.text('home');
  if (text === undefined) return undefined;
  return (
    homes.find((home) => home === text) ??
    fields.wrong(fields.get('home')!, 'home', 'is not a kind of home directory', {
      allowed: homes.join(', '),
    })
  );
}
