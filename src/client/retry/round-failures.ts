/** Collects the failures of one round of attempts, and reports them as one error. */
import { errorMessage, isSkeinError, SkeinError } from '../../errors.ts';
import type { Endpoint } from '../connection/endpoints.ts';
import { classifyFailure, factsOf, isTransient } from './failure.ts';

export class RoundFailures {
  readonly #failures: { readonly endpoint: Endpoint; readonly error: unknown }[] = [];

  /** A later failure of the same endpoint replaces the earlier one. */
  add(endpoint: Endpoint, error: unknown): void {
    const known = this.#failures.findIndex((one) => one.endpoint.shown === endpoint.shown);
    if (known !== -1) this.#failures.splice(known, 1);
    this.#failures.push({ endpoint, error });
  }

  /** Notes an endpoint that must not be used. */
  skip(endpoint: Endpoint, reason: string): void {
    this.add(endpoint, new SkeinError('API_UNREACHABLE', reason, { reason }));
  }

  clear(): void {
    this.#failures.length = 0;
  }

  has({ shown }: Endpoint): boolean {
    return this.#failures.some(({ endpoint }) => endpoint.shown === shown);
  }

  /** One line for each endpoint, with its name and its reason. */
  get lines(): string[] {
    return this.#failures.map(
      ({ endpoint, error }) => `${endpoint.shown}: ${factsOf(error).reason ?? errorMessage(error)}`,
    );
  }

  /** @param mayBeDelivered Whether a node may have received any attempt, also in earlier rounds. */
  summary(mayBeDelivered: boolean): unknown {
    const errors = this.#failures.map(({ error }) => error);
    // What a node says is more informative than a connection that failed.
    const main =
      errors.slice(-1).find((error) => classifyFailure(error) === 'final') ??
      errors.findLast((error) => factsOf(error).isFromNode === true) ??
      (mayBeDelivered ? undefined : errors.find((error) => !isTransient(error))) ??
      (errors.length === 1 && factsOf(errors[0]).reason === undefined ? errors[0] : undefined) ??
      this.#unreachable();
    if (!mayBeDelivered || !isSkeinError(main) || !isTransient(main)) return main;
    const { code, message, data, cause } = main;
    return new SkeinError(code, message, { ...data, mayBeDelivered }, { cause });
  }

  #unreachable(): SkeinError {
    const facts = this.#failures.map(({ error }) => factsOf(error));
    const tried =
      this.lines.join('; ') || 'no local node was found for this user, and no address was given';
    const hint = facts.find((one) => one.hint !== undefined)?.hint;
    return new SkeinError('API_UNREACHABLE', `Cannot reach a node (${tried})`, {
      answered: facts.some(({ answered }) => answered === true),
      mayBeDelivered: false,
      ...(hint === undefined ? {} : { hint }),
    });
  }
}
