/**
 * The parsed configuration file. These types are apart from the parser, because the library's
 * declarations refer to them and must not depend on the `yaml` package.
 */

export interface ConfigFile {
  readonly path: string;
  readonly entries: ReadonlyMap<string, ConfigEntry>;
}

export interface ConfigEntry {
  /** The values as they would be written after the flag. Paths are absolute. */
  readonly values: readonly string[];
  readonly line: number;
}
