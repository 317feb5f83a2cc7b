/** Clients whose writes carry audit entries, and who resend earlier writes through any node. */
import { encodeValue } from '../../src/core/cell/tables/values.ts';
import type { WriteRequest } from '../../src/protocol/messages.ts';
import { auditedWriteId } from '../checkers/audit.ts';
import type { Prng } from '../kernel/prng.ts';
import type { SimNode } from '../sim-node.ts';

type AuditedRequest = WriteRequest & { readonly write: string };

const RESEND_RATE = 0.4;
/** There are few names, so that the cell refuses many of the new tokens. */
const TOKEN_NAMES = ['a', 'b'];

export class AuditedWrites {
  readonly #random: Prng;
  readonly #requests: AuditedRequest[] = [];
  /** The IDs of the writes for which a client has received a success. */
  readonly acknowledged = new Set<string>();
  refusals = 0;

  constructor(random: Prng) {
    this.#random = random;
  }

  /** Sends a new write, or repeats a recent one. */
  sendOne(node: SimNode): void {
    if (this.#requests.length > 0 && this.#random.chance(RESEND_RATE))
      return this.#send(node, this.#random.pick(this.#requests.slice(-5)));
    const request = this.#draw(this.#requests.length);
    this.#requests.push(request);
    this.#send(node, request);
  }

  resendAll(node: SimNode): void {
    for (const request of this.#requests) this.#send(node, request);
  }

  #draw(serial: number): AuditedRequest {
    const random = this.#random;
    const write = auditedWriteId(serial);
    const by = { name: 'ada', address: 'local', node: '' };
    const audit = { id: write, by, action: 'write', target: write, isAdmin: random.chance(0.5) };
    const row = { table: 'tokens', key: random.pick(TOKEN_NAMES), row: '', write, audit };
    const sha256 = String(serial).padStart(64, '0');
    const value = encodeValue('tokens', { role: 'viewer', sha256, by: by.name });
    if (random.chance(0.5)) return { type: 'put', ...row, value };
    if (random.chance(0.5)) return { type: 'delete', ...row };
    return { type: 'pauseQueue', on: random.chance(0.5), reason: 'repair', write, audit };
  }

  #send({ incarnation }: SimNode, request: AuditedRequest): void {
    incarnation?.process.run(() =>
      incarnation.runtime.write(request, (error) => {
        if (error === undefined) this.acknowledged.add(request.write);
        else if (error.code === 'REQUEST_INVALID') this.refusals += 1;
      }),
    );
  }
}
