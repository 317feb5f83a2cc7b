/** Declares the options and arguments of a command as data, and infers the types of their values. */
import { Option } from 'commander';
import type { ReferenceText } from '../pipeline/fields/reference-text.ts';

export interface OptionRow {
  readonly help: string;
  /** Details that the reference shows, but `--help` does not. */
  readonly reference?: ReferenceText;
  /** Converts the text. For a repeated option, it also receives its previous result. */
  readonly parse?: (text: string, before: never) => unknown;
  readonly choices?: readonly string[];
  readonly default?: string | number;
  readonly required?: true;
  /** The camel-case names of the options that cannot be combined with this one. */
  readonly conflicts?: readonly string[];
  /** The heading under which the help lists the option. */
  readonly group?: string;
}

/**
 * Options in the order of the help. A key is the syntax, such as `-o, --output <format>`, and a
 * string is short for `{ help }`.
 */
export type OptionRows = Readonly<Record<string, OptionRow | string>>;

/** The parsed values of options, by their camel-case names. */
export type FlagsOf<O> = {
  readonly [K in keyof O as O[K] extends AlwaysSet ? FlagName<K> : never]: FlagValue<O, K>;
} & {
  readonly [K in keyof O as O[K] extends AlwaysSet ? never : FlagName<K>]?: FlagValue<O, K>;
};

type AlwaysSet = { readonly default: unknown } | { readonly required: true };

type FlagName<Syntax> = Syntax extends `${infer Flags} <${string}`
  ? FlagName<Flags>
  : Syntax extends `${string}--${infer Long}`
    ? CamelCase<Long extends `no-${infer Negated}` ? Negated : Long>
    : never;

type CamelCase<Name extends string> = Name extends `${infer First}-${infer Rest}`
  ? `${First}${Capitalize<CamelCase<Rest>>}`
  : Name;

/** `--no-NAME` is true by default, unless `--NAME <value>` is declared too. */
type FlagValue<O, K extends keyof O> = K extends `${string}>`
  ? Parsed<O[K]>
  : Extract<keyof O, `--${FlagName<K>} <${string}`> extends never
    ? boolean
    : false;

type Parsed<Row> = Row extends { readonly parse: (...values: never[]) => infer Value }
  ? Value
  : Row extends { readonly choices: readonly (infer Choice)[] }
    ? Choice
    : string;

/** The values of the arguments in a usage such as `signal <run> <event> [name=value...]`. */
export type ArgumentsOf<Usage> = Usage extends `${string} ${infer Rest}`
  ? [ArgumentValue<Rest extends `${infer Word} ${string}` ? Word : Rest>, ...ArgumentsOf<Rest>]
  : [];

type ArgumentValue<Word> = Word extends `${string}...${string}`
  ? string[]
  : Word extends `<${string}`
    ? string
    : string | undefined;

export function optionOf(syntax: string, given: OptionRow | string): Option {
  const row = typeof given === 'string' ? { help: given } : given;
  const option = new Option(syntax, row.help).makeOptionMandatory(row.required === true);
  if (row.parse !== undefined) option.argParser(row.parse as (text: string) => unknown);
  if (row.choices !== undefined) option.choices(row.choices);
  if (row.group !== undefined) option.helpGroup(row.group);
  return option.default(row.default).conflicts([...(row.conflicts ?? [])]);
}
