/**
 * The configuration file as a JSON Schema, for completion and validation in editors. It checks the
 * keys and the form of their values. Addresses, ranges and combinations are left to the loader.
 */
import { configKeys } from './config-file.ts';
import type { OptionDefinition } from './definitions.ts';

type Schema = Readonly<Record<string, unknown>>;

const duration = { type: 'string', pattern: String.raw`^\d+(\.\d+)? ?(ms|s|m|h|d)$` };
const count = { type: ['integer', 'string'], minimum: 0, pattern: String.raw`^\d+$` };

/** The schema for each placeholder in the help text that implies a form. */
const forms: Readonly<Record<string, Schema>> = {
  N: count,
  PORT: { ...count, maximum: 65_535 },
  DURATION: duration,
  TIME: duration,
  SIZE: { type: 'string', pattern: String.raw`^\d+(\.\d+)? ?(%|B|[KMGT]i?B?)$` },
};

/** The loader reads every scalar as text, but an editor sees a number in `name: 7`. */
const scalar = { type: ['string', 'number', 'boolean'] };
const onOrOff = { enum: [true, false, 1, 0, 'true', 'false', '1', '0', 'yes', 'no', 'on', 'off'] };
/** A key without a value selects the default. */
const empty = { enum: [null, ''] };

/** Returns the schema in JSON Schema draft 7, the version that editors support best. */
export function configSchema(): Schema {
  return {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'Skein configuration',
    type: ['object', 'null'],
    properties: Object.fromEntries(configKeys.map((option) => [option.flag, keySchema(option)])),
    additionalProperties: false,
  };
}

function keySchema(option: OptionDefinition): Schema {
  const one = valueSchema(option);
  const lists = option.repeatable === true ? [{ type: 'array', items: one }] : [];
  return {
    description: `${option.meaning} Default: ${option.fallback}.`,
    anyOf: [one, ...lists, empty],
  };
}

function valueSchema({ value, choices }: OptionDefinition): Schema {
  if (choices !== undefined) return { enum: choices };
  return value === undefined ? onOrOff : (forms[value] ?? scalar);
}
