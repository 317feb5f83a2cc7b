/** The limits of a token in requests and responses. */
import * as z from 'zod';
import type { Role } from '../../api/roles.ts';
import type { View } from '../../api/view.ts';
import { SkeinError } from '../../errors.ts';
import {
  AUDIT_TEXT_LENGTH_MAX,
  TOKEN_COUNT_MAX,
  TOKEN_EXPIRY_MAX,
  TOKEN_NAMES_MAX,
  type TokenLimits,
} from '../../records/access.ts';
import { nameSchema, time } from './common.ts';

const about = {
  start: { description: 'The triggers that the token may start' },
  approve: { description: 'The triggers whose runs it may approve or reject' },
  params: { description: 'The parameters that it may set when it starts a trigger' },
  requestsPerMinute: { description: 'Each node counts separately' },
  slots: { description: 'How many slots its runs may use together' },
};

const amount = z.number().int().min(1).max(TOKEN_COUNT_MAX).exactOptional();
const triggers = z.array(nameSchema).min(1).max(TOKEN_NAMES_MAX).exactOptional();
const shownNames = z.array(z.string()).exactOptional();

export const givenLimitsSchema = z
  .strictObject({
    start: triggers.meta(about.start),
    approve: triggers.meta(about.approve),
    params: z
      .array(
        z
          .string()
          .max(AUDIT_TEXT_LENGTH_MAX)
          .regex(/^[\w-]+$/, 'must be a parameter name'),
      )
      .max(TOKEN_NAMES_MAX)
      .exactOptional()
      .meta(about.params),
    expiresAt: z.iso.datetime({ offset: true }).exactOptional(),
    requestsPerMinute: amount.meta(about.requestsPerMinute),
    slots: amount.meta(about.slots),
  })
  .meta({
    description:
      'With `start` or `approve`, the token reads only those triggers and their runs, and can change nothing else',
  });

const limitsSchema = z
  .strictObject({
    start: shownNames.meta(about.start),
    approve: shownNames.meta(about.approve),
    params: shownNames.meta(about.params),
    expiresAt: time.exactOptional(),
    requestsPerMinute: amount.meta(about.requestsPerMinute),
    slots: amount.meta(about.slots),
  })
  .meta({ id: 'TokenLimits', description: 'If `start` is present, the token has a scope' });

export const limitsShape = { limits: limitsSchema.exactOptional() };

/** Returns the field `limits`, which only a limited token has. */
export function limitsField(limits: TokenLimits | undefined): {
  readonly limits?: View<typeof limitsSchema>;
} {
  if (limits === undefined) return {};
  const { scope, expiresAt, requestsPerMinute, slots } = limits;
  return {
    limits: {
      ...scope,
      ...(expiresAt > 0 && { expiresAt }),
      ...(requestsPerMinute > 0 && { requestsPerMinute }),
      ...(slots > 0 && { slots }),
    },
  };
}

/**
 * Returns the limits to store, or undefined if the request sets none.
 * @throws SkeinError REQUEST_INVALID if a limit could have no effect.
 */
export function storedLimits(
  role: Role,
  given: z.output<typeof givenLimitsSchema> = {},
): TokenLimits | undefined {
  const { start = [], approve = [], params = [], requestsPerMinute = 0, slots = 0 } = given;
  const hasScope = start.length + approve.length > 0;
  const expiresAt = given.expiresAt === undefined ? 0 : Date.parse(given.expiresAt);
  if (hasScope && role !== 'runner')
    throw invalid(
      `A token that starts or approves triggers has the role runner, not ${role}`,
      'Use the role runner, or omit the triggers.',
    );
  if (params.length > 0 && start.length === 0)
    throw invalid(
      'Only a token that is limited to starting triggers can name parameters',
      'Name a trigger to start, or omit the parameters.',
    );
  if (slots > 0 && (role !== 'runner' || (hasScope && start.length === 0)))
    throw invalid(
      'Only a runner that can start runs can be limited to a number of slots',
      'Omit the slot limit, or let the token start runs.',
    );
  if (given.expiresAt !== undefined && (expiresAt <= Date.now() || expiresAt > TOKEN_EXPIRY_MAX))
    throw invalid(
      `A token must expire between now and the year 9999, not at ${given.expiresAt}`,
      'Choose a time in the future.',
    );
  if (!hasScope && expiresAt + requestsPerMinute + slots === 0) return undefined;
  const scope = { start: sorted(start), approve: sorted(approve), params: sorted(params) };
  return { expiresAt, requestsPerMinute, slots, ...(hasScope && { scope }) };
}

function sorted(names: readonly string[]): string[] {
  return [...new Set(names)].sort();
}

function invalid(message: string, hint: string): SkeinError {
  return new SkeinError('REQUEST_INVALID', message, { hint });
}
