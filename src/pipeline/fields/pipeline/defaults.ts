import { Fields } from '../../text/map-reader.ts';
import type { Problems } from '../../text/problems.ts';
import {
  checkRunSettings,
  runKeys,
  runSettingKeys,
  type RunSettings,
} from '../module/action/shell.ts';
import { homeKey, readHome } from '../module/action/home.ts';
import * as types from '../value-types.ts';
import { definePipelineField } from './field.ts';

const defaultsType = types.map({
  run: {
    type: types.map(runSettingKeys),
    description: 'The defaults for modules with `run` or `steps`.',
  },
  home: homeKey,
});

export interface Defaults {
  readonly run: RunSettings;
  readonly home?: string | undefined;
}

/**
 * Reads `defaults`. They are merged into each module's action, so the parsed `Pipeline` has no
 * `defaults` property.
 */
export const defaultsField = definePipelineField({
  keys: {
    defaults: {
      type: defaultsType,
      description: 'Settings that apply to every module that does not set its own.',
    },
  },
  draft: (fields, problems): Defaults => checkDefaults(fields, problems),
});

function checkDefaults(fields: Fields, problems: Problems): Defaults {
  const map = fields.map('defaults');
  if (map === undefined) return { run: {} };
  const defaults = new Fields(map, '`defaults`', { known: types.keyNames(defaultsType) }, problems);
  const run = defaults.map('run');
  return {
    run:
      run === undefined
        ? {}
        : checkRunSettings(new Fields(run, '`defaults`: `run`', { known: runKeys }, problems)),
    home: readHome(defaults),
  };
}
