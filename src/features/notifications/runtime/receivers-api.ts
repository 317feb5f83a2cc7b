/** Implements `NotificationsApi` through any node. That node encrypts the address. */
import { describe } from '../core/occurrences.ts';
import { notificationId } from '../core/outbox.ts';
import { displayAddress } from '../core/receivers.ts';
import { clip } from '../../../core/cell/state/mutate.ts';
import { encodeValue, type ValueOf } from '../../../core/cell/tables/values.ts';
import { SkeinError } from '../../../errors.ts';
import type { SendResult } from '../../../ports/notifier.ts';
import { AUDIT_TEXT_LENGTH_MAX } from '../../../records/access.ts';
import { eventNames, notifyFormats } from '../../../records/automation/notifications.ts';
import { ADDRESS_LENGTH_MAX, NAME_LENGTH_MAX, RECEIVERS_MAX } from '../../../records/limits.ts';
import type {
  NewReceiver,
  NotificationsApi,
  ReceiverView,
  WriteOptions,
  RowView,
} from '../../../runtime/api.ts';
import { ClusterClient, STRONG } from '../../../runtime/client/cluster-client.ts';
import { writeId } from '../../../runtime/client/write-ids.ts';
import type { NodeRuntime } from '../../../runtime/node-runtime.ts';
import { sealText } from '../../../runtime/secrets/sealed-text.ts';
import { attempt, clusterTarget } from './attempt.ts';

export class ReceiversApi implements NotificationsApi {
  readonly #runtime: NodeRuntime;
  readonly #client: ClusterClient;

  constructor(runtime: NodeRuntime) {
    this.#runtime = runtime;
    this.#client = new ClusterClient(runtime);
  }

  list(): Promise<ReceiverView[]> {
    return this.#client.read('receivers', null, STRONG);
  }

  async add(receiver: NewReceiver, options: WriteOptions = {}): Promise<ReceiverView> {
    const problem = problemWith(receiver);
    if (problem !== '') throw new SkeinError('REQUEST_INVALID', problem);
    const { name, url, format, pipeline = '', by = '' } = receiver;
    checkRoom(await this.list(), name);
    const on = eventNames.filter((event) => receiver.on.includes(event));
    const display = displayAddress(url);
    const sealed = sealText(
      this.#runtime.context.ports.sealer,
      { table: 'receivers', key: name },
      url,
    );
    const value = { sealed, display, format, on, pipeline, by: clip(by, AUDIT_TEXT_LENGTH_MAX) };
    await this.#client.write(
      {
        type: 'put',
        table: 'receivers',
        key: name,
        row: '',
        value: encodeValue('receivers', value),
        // The write ID is stored in plain text, so it must not be derived from the address.
        write: this.#writeId(options, ['addReceiver', name, display, format, pipeline, ...on]),
      },
      options,
    );
    const added = (await this.list()).find((one) => one.name === name);
    if (added !== undefined) return added;
    throw new SkeinError(
      'REQUEST_INVALID',
      `the receiver ${name} was added, but has been removed`,
      {
        status: 409,
      },
    );
  }

  async remove(name: string, options: WriteOptions = {}): Promise<void> {
    const write = this.#writeId(options, ['removeReceiver', name]);
    if ((await this.list()).some((one) => one.name === name))
      return this.#client.write(
        { type: 'delete', table: 'receivers', key: name, row: '', write },
        options,
      );
    const problems = await this.#rows('undelivered');
    const listed = problems.filter(({ value }) => value.name === '' && value.pipeline === name);
    for (const [at, { key }] of listed.entries())
      await this.#dismiss(key, `${write}${key}`, at === 0 ? options : {});
    if (listed.length === 0 && !(await this.#client.wasAccepted(write))) throw notFound(name);
  }

  async test(name: string): Promise<SendResult> {
    const { context } = this.#runtime;
    const views = (await this.list()).filter((one) => one.name === name);
    const rows = await this.#rows('receivers', name);
    if (rows.length === 0) throw notFound(name);
    const at = Math.floor(context.ports.clock.wall());
    const occurrence = describe('test', at, { node: context.init.name });
    for (const { id: row, value } of rows) {
      const target = clusterTarget(context.ports.sealer, name, value);
      const id = notificationId(context.newWriteId(), row);
      const result = await new Promise<SendResult>((resolve) => {
        const forget = context.onStop(() => resolve({ type: 'retry', error: 'the node stopped' }));
        attempt(context, target, { ...occurrence, id }, (sent) => {
          forget();
          resolve(sent);
        });
      });
      if (result.type !== 'delivered') return result;
      if (views.some((view) => view.id === row && view.problem !== null))
        await this.#dismiss(row, context.newWriteId());
    }
    return { type: 'delivered' };
  }

  async #rows<Table extends 'receivers' | 'undelivered'>(table: Table, key: string | null = null) {
    const rows = await this.#client.read('rows', { table, key }, STRONG);
    return rows as (RowView & { readonly value: ValueOf<Table> })[];
  }

  #dismiss(key: string, write: string, options?: WriteOptions): Promise<void> {
    return this.#client.write(
      { type: 'delete', table: 'undelivered', key, row: '', write },
      options,
    );
  }

  #writeId({ requestKey }: WriteOptions, operation: readonly string[]): string {
    return writeId(requestKey ?? this.#runtime.context.newWriteId(), operation);
  }
}

/** Returns why a receiver is invalid, or ''. */
function problemWith({ name, url, format, on, pipeline = '' }: NewReceiver): string {
  const fits = (text: string, max: number): boolean => text.length <= max && text.isWellFormed();
  if (name === '' || !fits(name, NAME_LENGTH_MAX))
    return `the name of a receiver must have 1 to ${NAME_LENGTH_MAX} characters`;
  if (url === '' || !fits(url, ADDRESS_LENGTH_MAX))
    return `the address of a receiver must have 1 to ${ADDRESS_LENGTH_MAX} characters`;
  if (!fits(pipeline, NAME_LENGTH_MAX))
    return `the name of a pipeline has at most ${NAME_LENGTH_MAX} characters`;
  if (!notifyFormats.includes(format))
    return `the format must be one of ${notifyFormats.join(', ')}`;
  if (on.length === 0 || on.some((event) => !eventNames.includes(event)))
    return `a receiver needs one or more of the events ${eventNames.join(', ')}`;
  return '';
}

function checkRoom(receivers: readonly ReceiverView[], name: string): void {
  const namesakes = receivers.filter((one) => one.name === name).length;
  if (namesakes > 1)
    throw new SkeinError(
      'REQUEST_INVALID',
      `${namesakes} receivers are named ${name}, because both sides of a partition added one`,
      { status: 409, hint: `Run \`skein notify rm ${name}\`, then add the receiver again.` },
    );
  if (namesakes === 0 && receivers.length >= RECEIVERS_MAX)
    throw new SkeinError('LIMIT_EXCEEDED', `a cluster has at most ${RECEIVERS_MAX} receivers`, {
      hint: 'Remove one with `skein notify rm`.',
    });
}

function notFound(name: string): SkeinError {
  return new SkeinError(
    'REQUEST_INVALID',
    `no receiver is named ${name.slice(0, NAME_LENGTH_MAX)}`,
    {
      status: 404,
      hint: 'Run `skein notify list` to see the receivers.',
    },
  );
}
