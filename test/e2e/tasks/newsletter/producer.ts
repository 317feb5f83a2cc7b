/**
 * Starts the newsletter's job for each user, and prints the user and the ID of the run. It remembers
 * nothing, so it always begins with the first user. Usage: `node producer.ts OUTBOX USERS URL…`.
 */
import { connect } from 'skein/tasks';
import { forEachNumber } from '../../support/backlog/many-calls.ts';

const [outbox, users, ...api] = process.argv.slice(2);
const skein = connect({ api });
await forEachNumber(0, Number(users), async (user) => {
  const { id } = await skein.trigger('newsletter', { outbox, user }, { key: `may-${user}` });
  process.stdout.write(`${user} ${id}\n`);
});
