/** The tasks of the newsletter test. Sending a mail appends a line to the outbox. */
import { appendFileSync } from 'node:fs';
import { defineTasks, type TaskContext } from 'skein/tasks';

export interface Order {
  readonly outbox: string;
  readonly user: number;
}

export interface Mail {
  readonly kind: 'newsletter' | 'urgent';
  readonly user: number;
  readonly runId: string;
  readonly fence: number;
  /** The `mark` of the node that has sent it. */
  readonly node: string;
}

function send(kind: Mail['kind'], { outbox, user }: Order, { runId, fence }: TaskContext): void {
  const mail: Mail = { kind, user, runId, fence, node: process.env['E2E_MARK']! };
  appendFileSync(outbox, `${JSON.stringify(mail)}\n`);
}

const task = defineTasks(import.meta.filename);

export const newsletter = task('newsletter', {
  priority: 1,
  fn: (order: Order, context) => send('newsletter', order, context),
});

export const urgent = task('urgent', {
  fn: (order: Order, context) => send('urgent', order, context),
});
