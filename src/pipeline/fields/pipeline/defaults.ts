import { Fields } from '../../text/map-reader.ts';
import type { Problems } from '../../text/problems.ts';
import {
  checkRunSettings,
  runKeys,
  runSettingKeys,
  type RunSettings,
} from '../module/action/shell.ts';
import { fixedPathKey } from '../module/action/fixed-path.ts';
import { homeKey, readHome } from '../module/action/home.ts';
import * as types from '../value-types.ts';
import { definePipelineField } from './field.ts';
import type { PackagesSpec } from '../../../records/packages.ts';
import { packagesKey } from '../module/action/packages.ts';
import { readPackages } from '../module/action/read-packages.ts';
import type { EnvFiles } from '../module/field.ts';
import { foreignDefaultsKeys } from '../unsupported-keys.ts';

const defaultsType = types.map({
  run: {
    type: types.map(runSettingKeys),
    description: 'The defaults for modules with `run` or `steps`.',
  },
  home: homeKey,
  'fixed-path': fixedPathKey,
  packages: packagesKey,
});

export interface Defaults {
  readonly run: RunSettings;
  readonly home?: string | undefined;
  readonly fixedPath?: boolean | undefined;
  readonly packages?: PackagesSpec | undefined;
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
      reference: 'src/pipeline/fields/pipeline/defaults.md',
    },
  },
  draft: (fields, problems, { file }): Defaults => checkDefaults(fields, file.envFiles, problems),
});

function checkDefaults(fields: Fields, files: EnvFiles, problems: Problems): Defaults {
  const map = fields.map('defaults');
  if (map === undefined) return { run: {} };
  const defaults = new Fields(
    map,
    '`defaults`',
    { known: types.keyNames(defaultsType), foreign: foreignDefaultsKeys },
    problems,
  );
  const run = defaults.map('run');
  return {
    run:
      run === undefined
        ? {}
        : checkRunSettings(new Fields(run, '`defaults`: `run`', { known: runKeys }, problems)),
    home: readHome(defaults),
    fixedPath: defaults.flag('fixed-path'),
    packages: readPackages(defaults, files, problems),
  };
}
