/**
 * Declares API operations. The route, the role check, the OpenAPI entry, the request key, the
 * partition warning, the audit entry and the types of the clients all follow from one declaration.
 */
import type { FastifyInstance, FastifyReply } from 'fastify';
import * as z from 'zod';
import { splitName, type Method } from '../../api/target.ts';
import { presenter, type View } from '../../api/view.ts';
import type { WarningJson } from '../views/common.ts';
import type { Call, Operation, Servable } from './route.ts';
import { requestKeySchema } from './schemas.ts';
import type { Services } from './services.ts';

/** A handler returns the view of its `answer`, or the reply if it has sent the response itself. */
type Result<A> = A extends z.ZodType ? View<A> | FastifyReply | Promise<View<A> | void> : unknown;

/** The parts of a declaration whose exact types reach the handler and the clients. */
interface Typed<Q, B, H, A, W> {
  readonly query?: Q;
  readonly body?: B;
  readonly headers?: H;
  readonly answer: A;
  readonly isWrite?: W;
}

type Untyped<S> = Omit<Servable<S>, 'name' | 'respond' | keyof Typed<0, 0, 0, 0, 0>>;

export interface Declared<Name extends string, Types, S> extends Servable<S> {
  readonly name: Name;
  /** Only carries types for the clients, and is never set. */
  readonly types?: Types;
}

/** @param name The method and the path, such as `POST /api/v1/runs/{run}:cancel`. */
export function operation<
  Name extends `${Method} /${string}`,
  A extends Operation['answer'],
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- It keeps literals in results from widening.
  const R extends Result<A>,
  Q extends Operation['query'] = undefined,
  B extends Operation['body'] = undefined,
  H extends Operation['headers'] = {},
  W extends boolean = false,
  S extends Partial<Services> = Services,
>(
  name: Name,
  declaration: Untyped<NoInfer<S>> &
    Typed<Q, B, H, A, W> & {
      handle: (services: S, call: NoInfer<Call<Name, Q, B, H>>) => R;
    },
): NoInfer<Declared<Name, { query: Q; body: B; answer: A; isWrite: W }, S>> {
  const { handle, ...declared } = declaration as Operation & { handle: Servable<S>['respond'] };
  const { answer, isWrite, headers } = declared;
  if (isWrite) declared.headers = { ...headers, 'Idempotency-Key': requestKeySchema };
  if (typeof answer === 'string') return { ...declared, name, respond: handle };
  const present = presenter(answer);
  const warns = isWrite === true && answer instanceof z.ZodObject && 'warning' in answer.shape;
  const respond = async (services: S, call: Call): Promise<unknown> => {
    // Awaiting a reply gives undefined, once the response has been sent.
    const view = await handle(services, call);
    if (view === undefined) return undefined;
    const json = present(view) as WarningJson;
    const warning = warns && (json.warning ?? services.api?.partitionWarning?.());
    return warning ? { ...json, warning } : json;
  };
  return { ...declared, name, respond };
}

/** Serves an operation under a second path. */
export function alias<Name extends string, Types>(
  name: Name,
  original: Declared<string, Types, Services>,
): Declared<Name, Types, Services> {
  return { ...original, name, summary: `Alias of ${splitName(original.name).path}` };
}

/** Gives several operations the same `scope`. */
export function inScope<O>(scope: (scope: FastifyInstance) => void, operations: readonly O[]): O[] {
  return operations.map((declared) => ({ ...declared, scope }));
}
