/** Loads the YAML library on first use, because most commands neither read nor print YAML. */
import { createRequire } from 'node:module';
import type * as Yaml from 'yaml';

/** The build defines this constant. */
declare const SKEIN_BUILT: boolean | undefined;

export function yaml(): typeof Yaml {
  return (
    typeof SKEIN_BUILT === 'undefined' ? createRequire(import.meta.url)('yaml') : require('yaml')
  ) as typeof Yaml;
}
